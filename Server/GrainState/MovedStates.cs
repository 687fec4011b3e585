using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>
/// Transactional states and journaled grains move in as states of a grain storage, or not at all. The store's own
/// providers for them read other rows, so each asks here before a state begins empty.
/// </summary>
/// <param name="provider">The asking provider, named as in <see cref="SiloProvider"/>.</param>
internal sealed class MovedStates(string provider, IServiceProvider services)
{
    // A move begins only with a deployment, so this is read once.
    private string[]? _storages;

    /// <param name="call">The method that has added the asking provider.</param>
    /// <exception cref="InvalidOperationException">Another provider has such states, or a grain storage with a move has a
    /// state of this grain and name.</exception>
    public async Task RequireNoneAsync(StateRecord state, string call, CancellationToken token)
    {
        SiloStates states = services.GetRequiredService<SiloStates>();
        foreach (string storage in _storages ??= await FindStoragesAsync(states, token))
        {
            StateAddress address = states.AddressOf(storage, state);
            if (await states.Rows.ReadAsync(address, token) is { } row ? row.Value is null
                : await states.KeptOf(address.Kind).FindAsync(state, token) is null) continue;
            throw new InvalidOperationException($"The state '{state.Name}' of {state.Grain} has moved into the grain storage "
                + $"'{storage}', where {call} does not read it. Remove that call to keep such states. "
                + OtherProviders.HowToBeginEmpty(storage));
        }
    }

    private async Task<string[]> FindStoragesAsync(SiloStates states, CancellationToken token)
    {
        await states.Moves.RequireNoOtherAsync(provider, token);
        MoveGuard guard = OtherProviders.NewGuard(services);
        return await states.Storages.ToAsyncEnumerable()
            .Where(async (storage, token) => await guard.ProtectsAsync(storage, provider, token)).ToArrayAsync(token);
    }
}
