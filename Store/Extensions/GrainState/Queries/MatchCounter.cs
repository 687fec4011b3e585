using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Counts the entries of a range, and reads no state. A state that matches throughout is counted exactly once for each value.</summary>
internal sealed class MatchCounter(StateRows rows, KvClient client, StoredIndex index, IndexEntries entries)
{
    private const int PageEntries = 4096;
    private const int MostScans = 5;

    /// <exception cref="UnavailableException">The index has changed too quickly during several scans.</exception>
    public async Task<long> CountAsync(CancellationToken token)
    {
        if (IndexEntries.IsEmpty(entries.Range)) return 0;
        WatchToken start = await client.MarkAsync(entries.Range, token);
        long count = await client.CountAsync(entries.Range, default, token);
        // An entry that has moved during the count may have been met twice, or never.
        if ((await client.CatchUpAsync(entries.Range, start, token) is { } since && !MissedStates.Moved(index, since.Changes).Any())
            || rows.Runtime.Faults.Has(FaultPoint.CountIgnoresMovedStates)) return count;
        for (int scan = 0; scan < MostScans; scan++)
            if (await TryCountByStateAsync(token) is { } exact) return exact;
        throw MissedStates.TooQuick(index);
    }

    /// <summary>Scans the entries. The states that got an entry meanwhile are counted by their ties, which list all at one moment.</summary>
    /// <returns>Null if a group has lost its changes.</returns>
    private async Task<long?> TryCountByStateAsync(CancellationToken token)
    {
        Dictionary<UInt128, int> counts = [];
        HashSet<ReadOnlyMemory<byte>> changed = new(BytesComparer.Instance);
        WatchToken mark = await client.MarkAsync(entries.Range, token);
        for (byte[]? after = []; after is not null;)
        {
            KeyValueEntry[] page = await entries.ReadAsync(after is [] ? null : after, PageEntries, token);
            foreach (UInt128 state in page.Select(entry => StoredIndex.IdOf(entry.Value))) counts[state] = counts.GetValueOrDefault(state) + 1;
            if (await client.CatchUpAsync(entries.Range, mark, token) is not { } since) return null;
            changed.UnionWith(MissedStates.Written(since.Changes));
            (mark, after) = (since.Token, page.Length < PageEntries ? null : entries.PlaceOf(page[^1]));
        }
        foreach (ReadOnlyMemory<byte>[] some in changed.Chunk(PageEntries))
        {
            int[] tied = await Together.AllAsync(some.Select(state => CountTiedAsync(state, token)));
            foreach ((ReadOnlyMemory<byte> state, int count) in some.Zip(tied)) counts[StoredIndex.IdOf(state)] = count;
        }
        return counts.Values.Sum(count => (long)count);
    }

    private async Task<int> CountTiedAsync(ReadOnlyMemory<byte> rowKey, CancellationToken token) =>
        (await TiesChange.BeginAsync(client, StateAddress.Parse(rowKey.Span) ?? throw RowFormat.Unreadable(rowKey), token))
            .Ties.Entries.Count(entry => entry.Index == index.Id && entries.Contains(entry.Key));
}
