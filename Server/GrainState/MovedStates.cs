using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>
/// Transactional states and journaled grains can lie in a grain storage, because they have moved in with it, or because the
/// silos had no other provider for them. The store's own providers for them read other rows, so each asks here before a
/// state begins empty.
/// </summary>
/// <param name="provider">The asking provider, named as in <see cref="SiloProvider"/>.</param>
internal sealed class MovedStates(string provider, IServiceProvider services)
{
    // A move begins only with a deployment, so this is read once.
    private (string Name, bool HasMove)[]? _storages;

    /// <summary>Tells the asking provider's kind of state from an ordinary state of the same name.</summary>
    public delegate ValueTask<bool> IsSameKind(ReadOnlyMemory<byte> value, OrleansRaftStateOptions options);

    /// <param name="call">The method that has added the asking provider.</param>
    /// <param name="isSameKind">Is not asked about a storage with a move, whose rows may have another format.</param>
    /// <exception cref="InvalidOperationException">Another provider has such states, or a grain storage has a state of this
    /// grain and name.</exception>
    public async Task RequireNoneAsync(StateRecord state, string call, IsSameKind? isSameKind, CancellationToken token)
    {
        SiloStates states = services.GetRequiredService<SiloStates>();
        foreach ((string storage, bool hasMove) in _storages ??= await FindStoragesAsync(states, token))
        {
            StateAddress address = states.AddressOf(storage, state);
            bool isThere = await states.Rows.ReadAsync(address, token) switch
            {
                null => hasMove && await states.KeptOf(address.Kind).FindAsync(state, token) is not null,
                { Value: { } value } => hasMove || isSameKind is null || await isSameKind(value, states.OptionsOf(address.Kind)!),
                _ => false,
            };
            if (!isThere) continue;
            throw new InvalidOperationException($"The state '{state.Name}' of {state.Grain} {(hasMove ? "has moved into" : "is in")} "
                + $"the grain storage '{storage}', where {call} does not read it. Remove that call to keep such states. "
                + OtherProviders.HowToBeginEmpty(hasMove ? storage : provider));
        }
    }

    private async Task<(string, bool)[]> FindStoragesAsync(SiloStates states, CancellationToken token)
    {
        await states.Moves.RequireNoOtherAsync(provider, token);
        MoveGuard guard = OtherProviders.NewGuard(services);
        List<(string, bool)> storages = [];
        foreach (string storage in states.Storages)
        {
            if (await guard.ProtectsAsync(storage, provider, token))
                storages.Add((storage, await guard.MoveOf(storage).FindAsync(token) is not null));
        }
        return [.. storages];
    }
}
