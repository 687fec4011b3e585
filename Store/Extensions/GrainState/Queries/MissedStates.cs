using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Finds the states that the pages of a query may have missed.</summary>
/// <remarks>
/// A state that matches throughout always has an entry in the range. If a scan misses it, a transaction has deleted that
/// entry and written another during the scan. So the scan and the changes since its start together name every such
/// state.
/// </remarks>
/// <param name="limit">The most entries that one step reads.</param>
internal sealed class MissedStates(KvClient client, StoredIndex index, IndexEntries entries, int limit)
{
    private const int MostRereads = 5;

    /// <returns>The keys of some states, and the cursor for the next step; null after the last.</returns>
    /// <exception cref="UnavailableException">The index has changed too quickly during several scans.</exception>
    public async Task<(byte[][] Rows, QueryCursor? Next)> FindAsync(QueryCursor cursor, CancellationToken token)
    {
        if (cursor.Fits(index))
        {
            KeyValueEntry[] read = cursor.Rereads == 0 ? [] : await entries.ReadAsync(cursor.After, limit, token);
            if (await client.CatchUpAsync(entries.Range, cursor.Since, token) is { } since)
            {
                if (cursor.Rereads == 0) return (RowsOf(Moved(index, since.Changes)), null);
                return (RowsOf([.. read.Select(entry => entry.Value), .. Written(since.Changes)]),
                    read.Length < limit ? null : cursor with { Since = since.Token, After = entries.PlaceOf(read[^1]) });
            }
        }
        // The caller was slow, or the index or its groups have changed. A scan of the entries alone is quick, and it
        // collects the changes after each page.
        if (cursor.Rereads == MostRereads) throw TooQuick(index);
        WatchToken now = await client.MarkAsync(entries.Range, token);
        return ([], QueryCursor.Of(index, now) with { Rereads = cursor.Rereads + 1 });
    }

    public static UnavailableException TooQuick(StoredIndex index) => new(
        $"The query of the index '{index.Shape.Name}' may have missed states, because the store changed too quickly. Run it again.");

    /// <summary>The keys of the states that have got an entry.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Written(IEnumerable<WatchedChange> changes) =>
        changes.Where(change => change.Value is not null).Select(change => change.Value!.Value);

    private static byte[][] RowsOf(IEnumerable<ReadOnlyMemory<byte>> rows) =>
        [.. rows.Distinct(BytesComparer.Instance).Select(row => row.ToArray())];

    /// <summary>Leaves out the states that are new in the range, because they would come out of order.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Moved(StoredIndex index, List<WatchedChange> changes)
    {
        HashSet<ReadOnlyMemory<byte>> deleted =
            changes.Where(change => change.Value is null).Select(OwnerOf).ToHashSet(BytesComparer.Instance);
        return Written(changes.Where(change => deleted.Contains(OwnerOf(change))));

        // The key of a unique entry does not tell its state.
        ReadOnlyMemory<byte> OwnerOf(WatchedChange change) =>
            index.Shape.IsUnique ? default : change.Key[^StoredIndex.DigestBytes..];
    }
}
