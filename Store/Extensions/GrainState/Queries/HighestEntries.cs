using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Reads a page of entries in reverse order.</summary>
/// <remarks>
/// Such a query usually ends with its first page, so it never reaches the search for missed states. Each page therefore also has
/// the entries that were written while it was read.
/// </remarks>
internal static class HighestEntries
{
    private const int MostScans = 5;

    private static readonly Comparer<ReadOnlyMemory<byte>> ByKey =
        Comparer<ReadOnlyMemory<byte>>.Create((one, other) => one.Span.SequenceCompareTo(other.Span));

    /// <returns>The entries, some of which may be outdated, and whether the range has no lower one.</returns>
    /// <exception cref="UnavailableException">The index has changed too quickly during several scans.</exception>
    public static async Task<(KeyValueEntry[] Entries, bool AreLast)> ReadAsync(
        KvClient client, StoredIndex index, KeyRange range, int limit, FaultPoints faults, CancellationToken token)
    {
        if (IndexEntries.IsEmpty(range)) return ([], true);
        for (int scan = 0; scan < MostScans; scan++)
        {
            WatchToken start = await client.MarkAsync(range, token);
            KeyValueEntry[] read = await client.ScanAsync(range, new ScanOptions(Limit: limit, Reverse: true), token).ToArrayAsync(token);
            if (faults.Has(FaultPoint.TopIgnoresMovedStates)) return (read, read.Length < limit);
            if (await client.CatchUpAsync(range, start, token) is not { } since) continue;
            IEnumerable<KeyValueEntry> written = since.Changes
                .Where(change => change.Value is not null && (read.Length < limit || ByKey.Compare(change.Key, read[^1].Key) >= 0))
                .Select(change => new KeyValueEntry(change.Key, change.Value!.Value));
            return ([.. read.Concat(written).OrderByDescending(entry => entry.Key, ByKey)], read.Length < limit);
        }
        throw MissedStates.TooQuick(index);
    }
}
