using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Plans what the history and the feeds of a state add to one of its changes.</summary>
/// <remarks>
/// A history gets the version that is replaced, and not the new one. That version's number is known before the commit, and its time
/// to live begins when it stops being the state. So a mistake can be undone also in a state that was not written for a long time.
/// </remarks>
internal sealed class RecordedChange(RecordStore records, Recorder[] recorders, StateWrite write)
{
    /// <summary>A class that was renamed without an alias has two histories until the old one is stopped.</summary>
    private readonly TimeSpan? _keep = Recorder.LongestKeep(recorders);

    /// <summary>The write as the state's own row must take it.</summary>
    public StateWrite ForRow => write with
    {
        // The history takes over the old chunks.
        Expected = _keep is null || records.Runtime.Faults.Has(FaultPoint.HistoryLosesChunks)
            ? write.Expected
            : write.Expected with { HasChunks = false },
        // A clear needs a row to have a version. A feed needs it for good, or the state's next version would be 1 again.
        Change = write.Change.Value is not null ? write.Change : write.Change with
        {
            KeepsRow = write.Change.KeepsRow || Feeds.Any(),
            EmptyRowLife = _keep ?? write.Change.EmptyRowLife,
        },
    };

    private IEnumerable<FeedStream> Feeds => recorders.Select(one => one.Feed).OfType<FeedStream>().Distinct();

    /// <returns>Null if there is nothing to record, as for the clear of a state that has no row and gets none.</returns>
    public static RecordedChange? Of(RecordStore records, IndexCatalog catalog, StateWrite write) =>
        catalog.RecordersOf(write.Address.Kind) is [_, ..] recorders
        && write is not { Expected.Number: 0, Change: { Deletes: true, EmptyRowLife: null } }
            ? new(records, recorders, write)
            : null;

    /// <param name="row">The plan of <see cref="ForRow"/>.</param>
    /// <param name="recent">The write of the expected version, if this silo remembers it.</param>
    public async ValueTask AddToAsync(RecordPlan row, RecentWrite? recent, CancellationToken token)
    {
        (DateTimeOffset now, long stamp, long version) = (records.Runtime.Now, RecordHead.StampOf(row.Head), write.Expected.Number);
        if (_keep is { } keep && await FindOldHeadAsync(row.Key, recent, token) is { } old)
        {
            row.Plan.Put(new HistoryKey(version, now, stamp).Of(write.Address), old, Reason.History, keep, HistoryKey.Family);
            if (RecordHead.HasChunks(old.Span)) ChunkStore.Keep(row.Plan, row.Key, RecordHead.Decode(row.Key, old).Chunks!, keep);
            if (write.Change.IsImport) HistoryKey.PutStart(row.Plan, write.Address, now, keep);
        }
        FeedCause cause = write.Change.Value is not null ? FeedCause.Written : write.Change.IsExpiry ? FeedCause.Expired : FeedCause.Cleared;
        foreach (FeedStream feed in Feeds)
        {
            feed.AddTo(row.Plan, new FeedEvent(
                write.Address, version + 1, cause, now, stamp, await FeedEvent.ValueOfAsync(records.Store, row.Key, row.Head, token)));
        }
    }

    /// <returns>Null if the state has another version, so that the plan will be refused.</returns>
    private async ValueTask<ReadOnlyMemory<byte>?> FindOldHeadAsync(byte[] key, RecentWrite? recent, CancellationToken token)
    {
        if (recent?.Head is { } known) return known;
        if (write.Expected.Number == 0) return RecordHead.Cleared(stamp: 0);
        VersionedValue? row = await records.Store.ReadAsync(key, default, token);
        return row?.Version == write.Expected.Number ? row.Value : default(ReadOnlyMemory<byte>?);
    }
}
