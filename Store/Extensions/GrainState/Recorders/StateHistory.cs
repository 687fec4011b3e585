using System.Runtime.CompilerServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>One version of a state, which may be the present one.</summary>
/// <param name="WrittenAt">Null if that was before the history's span.</param>
internal sealed record KeptVersion(long Version, DateTimeOffset? WrittenAt, RecordHead Head)
{
    /// <summary>Null for a clear.</summary>
    public int? Bytes => Head.Value?.Length ?? Head.Chunks?.ValueBytes;
}

/// <summary>A history cannot answer, because it is not kept, or does not reach back so far.</summary>
internal sealed class NoHistoryException(string message) : InvalidOperationException(message);

/// <summary>Reads the versions of one state. It does not need their class.</summary>
internal sealed class StateHistory(StateRows rows, StateAddress address)
{
    private IKeyValueStore Store => rows.Store;

    /// <summary>Opens a state's history for the shell or the HTTP API.</summary>
    public static StateHistory Of(IKeyValueStore store, StateAddress address) => new(HandEdits.RowsOf(store, address.Kind.Service), address);

    /// <summary>Lists versions, the newest first.</summary>
    /// <param name="before">The first version that is left out.</param>
    /// <exception cref="NoHistoryException">The state has no history.</exception>
    public async IAsyncEnumerable<KeptVersion> ListAsync(long before, int limit, [EnumeratorCancellation] CancellationToken token)
    {
        await FindSpanAsync(token);
        await foreach (KeptVersion version in ScanAsync(await Store.ReadAsync(address.RowKey, default, token), before, limit, token))
            yield return version;
    }

    /// <summary>Null if the history does not have this version.</summary>
    /// <inheritdoc cref="ListAsync"/>
    public async Task<KeptVersion?> FindAsync(long version, CancellationToken token) =>
        version is > 0 and < long.MaxValue && await ListAsync(version + 1, limit: 1, token).FirstOrDefaultAsync(token) is { } found
        && found.Version == version
            ? found
            : null;

    /// <summary>Finds the version that the state had at a moment; null if it had none.</summary>
    /// <exception cref="NoHistoryException">The history cannot tell.</exception>
    public async Task<KeptVersion?> FindAsOfAsync(DateTimeOffset moment, CancellationToken token)
    {
        await FindSpanAsync(token);
        VersionedValue? present = await Store.ReadAsync(address.RowKey, default, token);
        long version = await FindFirstReplacedAfterAsync(moment, present?.Version ?? long.MaxValue, token);
        KeptVersion? found = version == long.MaxValue ? null : await ScanAsync(present, version + 1, limit: 1, token).FirstOrDefaultAsync(token);
        if (found?.Version == version && found.WrittenAt <= moment) return found;
        // The versions before it may be gone. The span is read last, because it shrinks.
        DateTimeOffset? start = await FindSpanAsync(token);
        if (!(start <= moment) || (found?.Version ?? long.MaxValue) != version)
        {
            throw new NoHistoryException($"The history of the state {address} does not tell what it was at {moment.UtcDateTime:o}."
                + (start is { } known ? $" It is complete from {known.UtcDateTime:o}." : ""));
        }
        return found?.WrittenAt is null ? found : null;
    }

    /// <summary>Null for a clear.</summary>
    /// <exception cref="NoHistoryException">The version is gone.</exception>
    public async Task<ReadOnlyMemory<byte>?> ReadValueAsync(KeptVersion version, CancellationToken token) =>
        version.Head.Chunks is not { } chunks
            ? version.Head.Value
            : await new ChunkStore(Store, rows.Runtime).ReadAsync(chunks, token)
                ?? throw new NoHistoryException($"The version {version.Version} of the state {address} has expired, or was erased.");

    /// <summary>Removes all versions but the present one.</summary>
    /// <returns>How many there were.</returns>
    public async Task<long> EraseAsync(CancellationToken token)
    {
        TimeSpan? keep = Recorder.LongestKeep(HistoriesIn(await rows.Catalog.ReadAsync(token)));
        long before = (await Store.ReadAsync(address.RowKey, default, token))?.Version ?? long.MaxValue, count = 0;
        await Together.ForEachAsync(Store.ScanAsync(HistoryKey.Between(address, 0, before), new(HistoryKey.Family), token), atOnce: 64, row =>
        {
            WritePlan erase = new WritePlan { UsesReserve = true }.Delete(row.Key, Reason.History, HistoryKey.Family);
            if (RecordHead.HasChunks(row.Value.Span)) ChunkStore.DeleteAll(erase, RecordHead.Decode(row.Key, row.Value).Chunks!);
            if (keep is { } time) HistoryKey.PutStart(erase, address, rows.Runtime.Now, time);
            if (HistoryKey.Parse(row.Key).Version > 0) count++;
            return erase.CommitAsync(Store, token);
        }, token);
        return count;
    }

    /// <summary>Erases the histories of all states of a grain.</summary>
    /// <param name="grain">Names its type and key.</param>
    /// <returns>How many versions there were.</returns>
    public static async Task<long> EraseAllAsync(IKeyValueStore store, StateFilter grain, Func<string, StateRows> rowsOf, CancellationToken token)
    {
        long count = 0;
        await foreach (StateKind kind in new StateBrowser(store).KindsAsync(grain, token))
            count += await new StateHistory(rowsOf(kind.Service), new StateAddress(kind, grain.Key!)).EraseAsync(token);
        return count;
    }

    private IEnumerable<Recorder> HistoriesIn(IndexCatalog catalog) => catalog.RecordersOf(address.Kind).Where(one => one.Feed is null);

    /// <summary>From when the history has every version; null if it has been stopped, has only just been added, or states move in.</summary>
    private async Task<DateTimeOffset?> FindSpanAsync(CancellationToken token)
    {
        Recorder[] histories = [.. HistoriesIn(await rows.Catalog.ReadAsync(token))];
        if (histories is [] && !await KeysAsync(0, long.MaxValue, token).AnyAsync(token))
            throw new NoHistoryException($"The state {address} has no history. Check its name and its storage, "
                + "and that the silos have AddStateHistory for its class.");
        await rows.Layout.RequireMovedAsync(token);
        byte[] key = HistoryKey.StartKey(address);
        DateTimeOffset ownStart = await Store.GetAsync(key, new(HistoryKey.Family), token) is { } row
            ? RowFormat.Read(key, row, RowFormat.ReadExactTime)
            : default;
        return (await Together.AllAsync(histories.Select(one => HistorySpan.ListAsync(rows, one, token))))
            .SelectMany(spans => spans).Where(span => span.Prefix == address.Kind.Prefix)
            .Min(span => (DateTimeOffset?)new[] { span.Since, ownStart, rows.Runtime.Now - span.Keep }.Max());
    }

    /// <summary>Bisects the versions, because a busy state has millions.</summary>
    /// <returns><paramref name="present"/> if none was replaced after the moment.</returns>
    private async Task<long> FindFirstReplacedAfterAsync(DateTimeOffset moment, long present, CancellationToken token)
    {
        (long first, long before, long found) = (1, present, present);
        while (first < before)
        {
            long middle = first + (before - first) / 2;
            HistoryKey? next = await KeysAsync(middle, before, token).Select(key => (HistoryKey?)key).FirstOrDefaultAsync(token);
            if (next?.ReplacedAt <= moment) first = next.Value.Version + 1;
            else (before, found) = (middle, next?.Version ?? found);
        }
        return found;
    }

    /// <summary>Has at most the first key of the range.</summary>
    private IAsyncEnumerable<HistoryKey> KeysAsync(long first, long before, CancellationToken token) =>
        Store.ScanAsync(HistoryKey.Between(address, first, before), new(HistoryKey.Family, Limit: 1) { KeysOnly = true }, token)
            .Select(row => HistoryKey.Parse(row.Key));

    /// <summary>Each version takes its time from the row below it, which its write has stored.</summary>
    private async IAsyncEnumerable<KeptVersion> ScanAsync(
        VersionedValue? present, long before, int limit, [EnumeratorCancellation] CancellationToken token)
    {
        VersionedValue? newer = present?.Version < before ? present : null;
        int count = 0;
        await foreach (KeyValueEntry row in Store.ScanAsync(HistoryKey.Between(address, 0, Math.Min(before, present?.Version ?? before)),
            new(HistoryKey.Family, Limit: limit + 1, Reverse: true), token))
        {
            var key = HistoryKey.Parse(row.Key);
            if (newer is not null) yield return Describe(newer, await FindWriteTimeAsync(newer, key, token));
            if (key.Version == 0 || (newer is not null && ++count == limit)) yield break;
            newer = new VersionedValue(row.Value, key.Version);
        }
        if (newer is not null) yield return Describe(newer, writtenAt: null);
    }

    /// <summary>The row of a creation has the version 0, so it lies below those of a state that had this key before.</summary>
    private async ValueTask<DateTimeOffset?> FindWriteTimeAsync(VersionedValue row, HistoryKey below, CancellationToken token)
    {
        long stamp = RecordHead.StampOf(row.Value.Span);
        return below.NextStamp == stamp
            ? below.ReplacedAt
            : await Store.ScanAsync(HistoryKey.Between(address, 0, 1), new(HistoryKey.Family) { KeysOnly = true }, token)
                .Select(creation => HistoryKey.Parse(creation.Key)).Where(key => key.NextStamp == stamp)
                .Select(key => (DateTimeOffset?)key.ReplacedAt).FirstOrDefaultAsync(token);
    }

    private KeptVersion Describe(VersionedValue row, DateTimeOffset? writtenAt) =>
        new(row.Version, writtenAt, RecordHead.Decode(address.RowKey, row.Value));
}
