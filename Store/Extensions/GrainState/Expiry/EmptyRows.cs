using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Deletes the empty rows that have no time to live, and whose reason has passed. Moves, edits without a silo,
/// <c>DeleteStateOnClear = false</c> and earlier versions leave them. Any number of silos may do this at once.
/// </summary>
/// <param name="isNeeded">Whether a state's empty row still covers a kept row, or fences an activation.</param>
internal sealed class EmptyRows(StateRows rows, Func<StateAddress, Task<bool>> isNeeded)
{
    public Task SweepAsync(StateKind kind, CancellationToken token) => Together.ForEachAsync(
        new StateBrowser(rows.Store).ScanAsync(kind.Prefix, keysOnly: false, after: null, token)
            .Where(found => RecordHead.IsCleared(found.Row.Value.Span)),
        atOnce: 64, found => VisitAsync(found.Address, found.Row.Version, token), token);

    private async Task VisitAsync(StateAddress state, long version, CancellationToken token)
    {
        // The empty row is the last version of a history.
        if (await rows.Store.ReadAsync(state.RowKey, default, token) is not { TimeLeft: null } || await isNeeded(state)
            || await rows.Store.CountAsync(HistoryKey.Between(state, 0, version), new(HistoryKey.Family), token) > 0)
            return;
        WritePlan delete = new WritePlan { UsesReserve = true }.RequireVersion(state.RowKey, version, Reason.Record)
            .RequireAbsent(state.Kind.Move.Mirrors, Reason.Move).Delete(state.RowKey, Reason.Record);
        bool hasFeed = rows.Catalog.Known.RecordersOf(state.Kind).Any(one => one.Feed is not null);
        if (hasFeed && rows.Store is not KvClient) return;
        if (state.IsShortened)
        {
            delete.Add(await new StatePlanner(rows.Store, rows.Records)
                .PlanIdEndAsync(state, hasFeed ? RecordedChange.FeedIdLife : null, token));
        }
        await delete.CommitAsync(rows.Store, token);
    }
}
