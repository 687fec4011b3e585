using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Transactional states and journaled grains can lie in a grain storage, because they have moved in with it, or because the
/// silos had no other provider for them. The store's own providers for them read other rows, so each asks here before a
/// state begins empty.
/// </summary>
/// <param name="provider">The asking provider, named as in <see cref="SiloProvider"/>.</param>
internal sealed class MovedStates(string provider, Late<ISiloVerdict> verdict, Late<SiloStates> siloStates)
{
    // Storages and moves come only with a deployment, so this is read once.
    private (string Name, bool HasMove)[]? _storages;

    /// <summary>The silo's grain storages in the store, and those that it lacks but whose states or move are there.</summary>
    public static async Task<string[]> ListStoragesAsync(SiloStates states, CancellationToken token)
    {
        (IKeyValueStore store, string service) = (states.Rows.Store, states.Rows.Service);
        string[] stored = await new StateBrowser(store).KindsAsync(new StateFilter(service), token).Select(kind => kind.Provider)
            .Concat(MoveRows.ListAsync(store, states.Rows.Records, token)
                .Where(move => move.Keys.Service == service).Select(move => move.Keys.Provider))
            .ToArrayAsync(token);
        return [.. states.Storages.Union(stored.Select(ProviderKeys.TextOf).OfType<string>())];
    }

    /// <param name="call">The method that has added the asking provider.</param>
    /// <param name="mayBeSuchState">Tells such a state from an ordinary one of the same name. A storage with a move needs
    /// no such proof, because its rows may have another provider's format.</param>
    /// <exception cref="InvalidOperationException">Another provider has such states, or a grain storage has a state of this
    /// grain and name.</exception>
    public async Task RequireNoneAsync(
        StateRecord state, string call, Predicate<ReadOnlyMemory<byte>> mayBeSuchState, CancellationToken token)
    {
        if (verdict.OrNull is { } silo) await silo.RequireAcceptedAsync(token);
        SiloStates states = siloStates.Value;
        foreach ((string storage, bool hasMove) in _storages ??= await FindProtectedAsync(states, token))
        {
            StateAddress address = states.AddressOf(storage, state);
            bool isThere = await states.Rows.ReadAsync(address, token) switch
            {
                null => hasMove && await states.KeptOf(address.Kind).FindAsync(state, token) is not null,
                { Value: { } value } => hasMove || mayBeSuchState(value),
                _ => false,
            };
            if (!isThere) continue;
            throw new InvalidOperationException($"The state '{state.Name}' of {state.Grain} {(hasMove ? "was migrated into" : "is in")} "
                + $"the grain storage '{storage}', where {call} does not read it. To keep such states, use that storage "
                + $"instead of that call. {OtherProviders.HowToBeginEmpty(hasMove ? storage : provider)}");
        }
    }

    private async Task<(string, bool)[]> FindProtectedAsync(SiloStates states, CancellationToken token)
    {
        await states.Moves.RequireNoOtherAsync(provider, token);
        MoveGuard guard = states.NewMoveGuard();
        List<(string, bool)> storages = [];
        foreach (string storage in await ListStoragesAsync(states, token))
        {
            if (await guard.ProtectsAsync(storage, provider, token))
                storages.Add((storage, await guard.MoveOf(storage).FindAsync(token) is not null));
        }
        return [.. storages];
    }
}
