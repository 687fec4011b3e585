using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Finds and erases the versions of states, and lists what records them.</summary>
internal sealed class HistoryOperations(IOperationCaller caller, CancellationToken token)
{
    /// <summary>Lists the histories and feeds of all classes.</summary>
    public IAsyncEnumerable<(string Service, Recorder Recorder)> ListRecordersAsync() =>
        IndexCatalogRow.ReadAllAsync(caller.Store, token)
            .SelectMany(one => one.Catalog.Recorders.Select(recorder => (one.Service, recorder)));

    public async Task<KeptVersion> FindAsync(StateHistory history, long version) =>
        await history.FindAsync(version, token) ?? throw new ObstacleException(new Obstacle.NoSuchVersion(version));

    /// <summary>Erases all versions of a grain's states except the present ones.</summary>
    /// <returns>How many versions there were.</returns>
    /// <exception cref="OutcomeUnknownException">The erasure has begun and failed.</exception>
    public async Task<long> EraseAsync(StateFilter grain)
    {
        var states = new StateBrowser(caller.Store);
        if (!await states.KindsAsync(grain, token).AnyAsync(token))
            throw new ObstacleException(new Obstacle.NoSuchType());
        caller.Audited = AuditedAction.OfErasure(grain);
        long count;
        try
        {
            count = await StateHistory.EraseAllAsync(
                caller.Store, grain, service => HandEdits.RowsOf(caller.Store, service), token);
        }
        catch (Exception failure)
            when (failure is (KeyValueException and not AccessDeniedException) or InvalidDataException)
        {
            // Each version is erased by a write of its own, and the failure speaks only of one.
            throw new OutcomeUnknownException(
                $"Some versions may be erased. Repeat the request. One of its steps has failed: {failure.Message}",
                failure);
        }
        return count > 0 || await states.ListAsync(grain, keysOnly: true, token: token).AnyAsync(token)
            ? count
            : throw new ObstacleException(new Obstacle.NoSuchGrain());
    }
}
