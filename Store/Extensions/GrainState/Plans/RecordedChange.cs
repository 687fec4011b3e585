using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Plans what the history and the feeds of a state add to one of its changes.</summary>
/// <remarks>
/// A history gets the version that is replaced, and not the new one. That version's number is known before the commit, and its time
/// to live begins when it stops being the state. So a mistake can be undone also in a state that was not written for a long time.
/// </remarks>
/// <param name="client">Null if the store is of another class, which does not tell the version of a group.</param>
internal sealed class RecordedChange(RecordStore records, KvClient? client, Recorder[] recorders, StateWrite write)
{
    /// <summary>How long a cleared state with a feed keeps its row, which gives the clear a version.</summary>
    public static readonly TimeSpan FeedRowLife = TimeSpan.FromDays(7);

    /// <summary>The same for a shortened key. Its events, also dead letters, need the row with the whole id.</summary>
    public static readonly TimeSpan FeedIdLife = TimeSpan.FromDays(366);

    /// <summary>A class that was renamed without an alias has two histories until the old one is stopped.</summary>
    private readonly TimeSpan? _keep = Recorder.LongestKeep(recorders);

    /// <summary>The write as the state's own row must take it.</summary>
    public StateWrite ForRow => write with
    {
        // The history takes over the old chunks.
        Expected = _keep is null || records.Runtime.Faults.Has(FaultPoint.HistoryLosesChunks)
            ? write.Expected
            : write.Expected with { HasChunks = false },
        // A clear needs a row to have a version.
        Change = write.Change.Value is not null ? write.Change : write.Change with
        {
            KeepsRow = write.Change.KeepsRow || (client is null && Feeds.Any()),
            EmptyRowLife = new[] { _keep, FeedLife, write.Change.EmptyRowLife }.Max(),
        },
    };

    public IEnumerable<FeedStream> Feeds => recorders.Select(one => one.Feed).OfType<FeedStream>().Distinct();

    private TimeSpan? FeedLife => !Feeds.Any() ? null : write.Address.IsShortened ? FeedIdLife : FeedRowLife;

    /// <returns>Null if there is nothing to record, as for the clear of a state that has no row and gets none.</returns>
    public static RecordedChange? Of(RecordStore records, KvClient? client, IndexCatalog catalog, StateWrite write) =>
        catalog.RecordersOf(write.Address.Kind) is [_, ..] recorders
        && write is not { Expected.Number: 0, Change: { Deletes: true, EmptyRowLife: null } }
            ? new(records, client, recorders, write)
            : null;

    /// <param name="row">The plan of <see cref="ForRow"/>.</param>
    /// <param name="recent">The write of the expected version, if this silo remembers it.</param>
    /// <param name="written">Null if the plan must have no patch.</param>
    public async ValueTask AddToAsync(RecordPlan row, RecentWrite? recent, WrittenRows? written, CancellationToken token)
    {
        (DateTimeOffset now, long stamp, long version) = (records.Runtime.Now, RecordHead.StampOf(row.Head), write.Expected.Number);
        if (_keep is { } keep)
        {
            byte[] key = new HistoryKey(version, now, stamp).Of(write.Address);
            if (recent?.Head is null && written?.CopyOf(row.Key, version) is { } copy
                && client?.Ranges is { } ranges && ranges.Find(key).Group == ranges.Find(row.Key).Group)
            {
                row.Plan.PutPatch(key, copy, Reason.History, keep, HistoryKey.Family);
            }
            else if (await FindOldHeadAsync(row.Key, recent, token) is { } old)
            {
                row.Plan.Put(key, old, Reason.History, keep, HistoryKey.Family);
                if (RecordHead.HasChunks(old.Span)) ChunkStore.Keep(row.Plan, row.Key, RecordHead.Decode(row.Key, old).Chunks!, keep);
            }
            if (write.Change.IsImport) HistoryKey.PutStart(row.Plan, write.Address, now, keep);
        }
        FeedCause cause = write.Change.Value is not null ? FeedCause.Written : write.Change.IsExpiry ? FeedCause.Expired : FeedCause.Cleared;
        // The key may have had a state before, whose versions are not above the last one of its group.
        if (version == 0 && client is not null && Feeds.Any()
            && !records.Runtime.Faults.Has(FaultPoint.FeedVersionRestarts))
            version = await client.ReadLastVersionAsync(row.Key, token);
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
