using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The encoded keys from one to before another, and the direction in which they are read.</summary>
internal readonly record struct EntrySpan(ReadOnlyMemory<byte> First, ReadOnlyMemory<byte> Before, bool IsDescending)
{
    /// <summary>No encoded key begins with this byte.</summary>
    private static readonly byte[] s_afterAll = [0xff];

    public bool IsEmpty => First.Span.SequenceCompareTo(Before.Span) >= 0;

    public static EntrySpan All(bool isDescending) => new(default, s_afterAll, isDescending);

    public bool Contains(ReadOnlyMemory<byte> key) =>
        key.Span.SequenceCompareTo(First.Span) >= 0 && key.Span.SequenceCompareTo(Before.Span) < 0;

    /// <summary>Is negative if the first key is read before the second.</summary>
    public int Compare(ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other) =>
        IsDescending ? other.Span.SequenceCompareTo(one.Span) : one.Span.SequenceCompareTo(other.Span);

    /// <summary>What is left to read behind a key, which need not lie in the span.</summary>
    public EntrySpan After(ReadOnlyMemory<byte> key)
    {
        if (IsDescending) return key.Span.SequenceCompareTo(Before.Span) < 0 ? this with { Before = key } : this;
        return key.Span.SequenceCompareTo(First.Span) >= 0 ? this with { First = KeyRange.NextKey(key.Span) } : this;
    }
}

/// <summary>Some entries with their encoded keys and their rows.</summary>
internal sealed class RowPage(int limit)
{
    /// <summary>A page ends early once it has so many bytes.</summary>
    public const int MaxBytes = 1 << 20;

    private long _bytes;

    public List<(ReadOnlyMemory<byte> Key, byte[] Row)> Entries { get; } = [];

    /// <summary>Whether a further entry was seen.</summary>
    public bool HasMore { get; private set; }

    /// <param name="row">Null for a removed key, which is skipped.</param>
    public void Offer(ReadOnlyMemory<byte> key, byte[]? row)
    {
        if (row is null || HasMore) return;
        HasMore = Entries.Count == limit || _bytes >= MaxBytes;
        if (HasMore) return;
        Entries.Add((key, row));
        _bytes += key.Length + row.Length;
    }
}

/// <summary>Reads a collection as its activation sees it: the stored entries, with the unsaved changes.</summary>
/// <remarks>
/// Each read takes the changes before it asks the store, so it does not matter whether their commit arrives meanwhile.
/// It begins again if a commit has ended the generation, whose rows may then be deleted in part.
/// </remarks>
/// <param name="unsaved">Includes the changes whose commit is under way.</param>
internal sealed class EntryReader(HeldCollection held, Func<EntryChanges> unsaved)
{
    /// <returns>The row of each key; null for a missing one.</returns>
    public async Task<byte[]?[]> GetAsync(IReadOnlyList<ReadOnlyMemory<byte>> keys, CancellationToken token)
    {
        while (true)
        {
            await held.LoadAsync();
            EntryChanges changes = unsaved();
            byte[]?[] rows = [.. keys.Select(key => changes.ByKey.GetValueOrDefault(key).Row)];
            int[] stored = [.. Enumerable.Range(0, keys.Count).Where(place => !changes.ByKey.ContainsKey(keys[place]))];
            if (changes.Clears || held.Head is not { } head) return rows;

            byte[]?[] found = await held.ReadRowsAsync(head, Array.ConvertAll(stored, place => keys[place]), token);
            foreach ((int place, byte[]? row) in stored.Zip(found)) rows[place] = row;
            if (held.Head?.Generation == head.Generation) return rows;
        }
    }

    /// <param name="limit">At least 1.</param>
    public async Task<RowPage> ReadPageAsync(EntrySpan span, int limit, CancellationToken token)
    {
        while (true)
        {
            await held.LoadAsync();
            EntryChanges changes = unsaved();
            var changed = new Queue<KeyValuePair<ReadOnlyMemory<byte>, EntryChange>>(changes.ByKey
                .Where(one => span.Contains(one.Key))
                .OrderBy(one => one.Key, Comparer<ReadOnlyMemory<byte>>.Create(span.Compare)));
            CollectionHead? head = changes.Clears || span.IsEmpty ? null : held.Head;
            var page = new RowPage(limit);
            if (head is not null) await MergeStoredAsync(head, span, changed, page, limit, token);
            foreach ((ReadOnlyMemory<byte> key, EntryChange change) in changed) page.Offer(key, change.Row);
            if (head is null || held.Head?.Generation == head.Generation) return page;
        }
    }

    /// <summary>The result counts only if no commit of the collection is under way meanwhile.</summary>
    public async Task<long> CountAsync(CancellationToken token)
    {
        await held.LoadAsync();
        EntryChanges changes = unsaved();
        long added = changes.ByKey.Values.Count(change => change.Row is not null);
        if (changes.Clears || held.Head is not { } head) return added;
        byte[]?[] replaced = await held.ReadRowsAsync(head, [.. changes.ByKey.Keys], token);
        return head.Count + added - replaced.Count(row => row is not null);
    }

    /// <summary>Offers the stored rows to the page, and among them the changes that come before the last one.</summary>
    private async Task MergeStoredAsync(CollectionHead head, EntrySpan span,
        Queue<KeyValuePair<ReadOnlyMemory<byte>, EntryChange>> changed, RowPage page, int limit,
        CancellationToken token)
    {
        byte[] prefix = held.PrefixOf(head.Generation);
        byte[] start = [.. prefix, .. span.First.Span], end = [.. prefix, .. span.Before.Span];
        // Each removal may hide a row, and one further row shows whether the page is the last.
        int rows = limit + changed.Count(one => one.Value.Row is null) + 1;
        var options = new ScanOptions(CollectionAddress.Family, Limit: rows, Reverse: span.IsDescending);
        await foreach (KeyValueEntry stored in held.Records.Store.ScanAsync(start, end, options, token))
        {
            (byte[] key, byte[] row) = (stored.Key[prefix.Length..].ToArray(), stored.Value.ToArray());
            held.Remember(head, key, row);
            int order = 1;
            while (changed.TryPeek(out var next) && (order = span.Compare(next.Key, key)) <= 0)
            {
                page.Offer(next.Key, changed.Dequeue().Value.Row);
                if (order == 0) break;
            }
            if (order != 0) page.Offer(key, row);
            if (page.HasMore) return;
        }
    }
}
