using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>
/// Transactional states and journaled grains move in as states of a grain storage. The store's own providers for them
/// read other rows, so they ask here before they begin empty.
/// </summary>
internal sealed class MovedStates(SiloStates states, IServiceProvider services)
{
    // A move begins only with a deployment, so this is read once.
    private string[]? _storages;

    /// <param name="call">The method that has added the asking provider.</param>
    /// <exception cref="InvalidOperationException">A grain storage with a move has a state of this grain and name.</exception>
    public async Task RequireNoneAsync(StateRecord state, string call, CancellationToken token)
    {
        foreach (string storage in _storages ??= await FindStoragesAsync(token))
        {
            StateAddress address = states.AddressOf(storage, state);
            if (await states.Rows.ReadAsync(address, token) is { } row ? row.Value is null
                : await states.KeptOf(address.Kind).FindAsync(state, token) is null) continue;
            throw new InvalidOperationException($"The state '{state.Name}' of {state.Grain} has moved into the grain storage "
                + $"'{storage}', where {call} does not read it. Remove that call to keep such states. "
                + OtherProviders.HowToBeginEmpty(storage));
        }
    }

    private async Task<string[]> FindStoragesAsync(CancellationToken token)
    {
        List<string> moved = [];
        foreach (string storage in states.Storages.Except(services.GetService<OtherProviders>()?.BeginningEmpty ?? []))
        {
            if (await states.Rows.Store.GetAsync(new MoveKeys(states.Rows.Service, ProviderKeys.Part(storage)).Stage, default, token)
                is not null) moved.Add(storage);
        }
        return [.. moved];
    }
}
