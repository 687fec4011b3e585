using System.Runtime.CompilerServices;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Server;

/// <summary>Gives a <see cref="GrainCollection"/> its types.</summary>
internal sealed class PersistentDictionary<TKey, TValue>(IGrainContext grain, SiloCollections silo, string name,
    CollectionAddress proposal, EntryFormat<TKey, TValue> format)
    : GrainCollection(grain, silo, name, proposal), IPersistentDictionary<TKey, TValue>
    where TKey : notnull
{
    private const int MaxPageEntries = 10_000;

    /// <summary>Many enumerations end after a few entries, so their pages grow from the first size to the second.
    /// </summary>
    private const int FirstRangeEntries = 16, MaxRangeEntries = 1024;

    public void Set(TKey key, TValue value)
    {
        if (value is null) throw new ArgumentNullException(nameof(value), "An entry needs a value. Call Remove.");
        Stage(format.Keys.Encode(key), format.ChangeOf(key, value));
    }

    public void Remove(TKey key) => Stage(format.Keys.Encode(key), new EntryChange(Row: null));

    public async Task<TValue?> GetAsync(TKey key, CancellationToken cancellationToken = default) =>
        await ReadRowAsync(key, cancellationToken) is { } row
            ? await format.ReadValueAsync(row, cancellationToken)
            : default;

    public async Task<bool> ContainsKeyAsync(TKey key, CancellationToken cancellationToken = default) =>
        await ReadRowAsync(key, cancellationToken) is not null;

    public async Task<Dictionary<TKey, TValue>> GetManyAsync(
        IEnumerable<TKey> keys, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        TKey[] wanted = [.. keys.Distinct()];
        ReadOnlyMemory<byte>[] encoded = [.. wanted.Select(key => format.Keys.Encode(key))];
        Dictionary<TKey, TValue> found = [];
        foreach ((TKey key, byte[]? row) in wanted.Zip(await Reader.GetAsync(encoded, cancellationToken)))
            if (row is not null) found[key] = await format.ReadValueAsync(row, cancellationToken);
        return found;
    }

    public async Task<EntryPage<TKey, TValue>> PageAsync(int limit, string? cursor = null, bool descending = false,
        EntryRange range = default, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(limit);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(limit, MaxPageEntries);
        EntrySpan span = format.Keys.SpanOf(range, descending);
        if (!string.IsNullOrEmpty(cursor)) span = span.After(KeyOf(cursor));
        RowPage page = await Reader.ReadPageAsync(span, limit, cancellationToken);
        string? next = page.HasMore ? EntryCursor.Encode(ProviderKeys.Part(Name), page.Entries[^1].Key.Span) : null;
        return new EntryPage<TKey, TValue>(await DecodeAsync(page, cancellationToken), next);
    }

    public IAsyncEnumerable<KeyValuePair<TKey, TValue>> RangeAsync(
        EntryRange range = default, bool descending = false, CancellationToken cancellationToken = default) =>
        EnumerateAsync(format.Keys.SpanOf(range, descending), cancellationToken);

    protected override ValueTask<byte[]> ReplaceAsync(byte[] storedRow, EntryChange change) =>
        format.ReplaceAsync(storedRow, change);

    protected override ValueTask RecordTypesAsync(bool hasRows) => format.RecordTypesAsync(hasRows);

    private byte[] KeyOf(string cursor) => EntryCursor.Decode(ProviderKeys.Part(Name), cursor)
        ?? throw new ArgumentException("This is no cursor that a page of this collection has returned.", nameof(cursor));

    private async Task<byte[]?> ReadRowAsync(TKey key, CancellationToken token) =>
        (await Reader.GetAsync([format.Keys.Encode(key)], token))[0];

    private async IAsyncEnumerable<KeyValuePair<TKey, TValue>> EnumerateAsync(
        EntrySpan rest, [EnumeratorCancellation] CancellationToken token)
    {
        for (int limit = FirstRangeEntries; ; limit = Math.Min(4 * limit, MaxRangeEntries))
        {
            RowPage page = await Reader.ReadPageAsync(rest, limit, token);
            foreach (KeyValuePair<TKey, TValue> entry in await DecodeAsync(page, token)) yield return entry;
            if (!page.HasMore) yield break;
            rest = rest.After(page.Entries[^1].Key);
        }
    }

    private async ValueTask<List<KeyValuePair<TKey, TValue>>> DecodeAsync(RowPage page, CancellationToken token)
    {
        if (page.Entries.Count > 0) await format.RequireReadableKeysAsync(token);
        List<KeyValuePair<TKey, TValue>> entries = new(page.Entries.Count);
        foreach ((ReadOnlyMemory<byte> key, byte[] row) in page.Entries)
            entries.Add(new(format.ReadKey(key, row), await format.ReadValueAsync(row, token)));
        return entries;
    }
}
