using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Erases a grain's collections, its states and their histories, in several commits.</summary>
internal sealed class GrainErasure(IKeyValueStore store, IStateEditor? silos)
{
    private const int MaxAttempts = 50;

    /// <summary>Chooses states that must stay.</summary>
    public Func<StateKind, bool> Spares { get; init; } = _ => false;

    /// <summary>States that have no row, and would get one that a migration has kept. An empty row prevents that.
    /// </summary>
    public IReadOnlyList<StateAddress> Unread { get; init; } = [];

    /// <param name="grain">Names a service, a type and a key.</param>
    /// <returns>Whether there was anything to erase.</returns>
    /// <exception cref="OutcomeUnknownException">The erasure has begun and failed.</exception>
    public async Task<bool> RunAsync(StateFilter grain, CancellationToken token)
    {
        StateAddress[] states = await new StateBrowser(store).ListAsync(grain, keysOnly: false, token: token)
            .Where(one => !RecordHead.IsCleared(one.Row.Value.Span)).Select(one => one.Address)
            .Concat(Unread.ToAsyncEnumerable()).Where(state => !Spares(state.Kind)).ToArrayAsync(token);
        try
        {
            long entries =
                await new CollectionBrowser(store).EraseAsync(grain.Service!, grain.Type!, grain.Key!, token);
            foreach (StateAddress state in states) await ClearAsync(state, token);
            long versions =
                await StateHistory.EraseAllAsync(store, grain, service => HandEdits.RowsOf(store, service), token);
            return entries + states.Length + versions > 0;
        }
        catch (Exception failure)
            when (failure is (KeyValueException and not AccessDeniedException) or InvalidDataException)
        {
            throw new OutcomeUnknownException(
                $"The grain may be erased in part. Repeat the request. One of its steps has failed: {failure.Message}",
                failure);
        }
    }

    private async Task ClearAsync(StateAddress state, CancellationToken token)
    {
        var edits = new HandEdits(store, silos);
        for (int attempt = 0; attempt < MaxAttempts; attempt++)
            if ((await edits.ChangeAsync(state, value: null, (_, _) => true, token)).Applied) return;
        throw new ConflictException($"The grain kept changing its state '{state.Kind.Name}', which was not cleared.");
    }
}
