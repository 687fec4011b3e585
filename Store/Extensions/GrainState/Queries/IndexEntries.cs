using System.Buffers.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Reads the entries that one index has for a range of values.</summary>
/// <remarks>A place is an entry's key after the index's prefix, so it stays valid when the index is rebuilt.</remarks>
internal sealed class IndexEntries(StateRows rows, StoredIndex index, ValueRange values)
{
    private const int Keyed = StoredIndex.MostKeyedBytes;

    private readonly byte[] _prefix = index.Entries(rows.Service);

    /// <summary>It also holds the entries of long values that only begin like a bound.</summary>
    public KeyRange Range => values.FindsOne
        ? KeyRange.Prefix((byte[])[.. _prefix, .. StoredIndex.KeyOf(values.First)])
        : new KeyRange((byte[])[.. _prefix, .. values.First.Take(Keyed)], values.Before.Length <= Keyed
            ? (byte[])[.. _prefix, .. values.Before]
            : KeyRange.Prefix((byte[])[.. _prefix, .. values.Before[..Keyed]]).End);

    /// <exception cref="ArgumentException">The text is not a place.</exception>
    public static byte[] ParsePlace(string after) => Base64Url.IsValid(after) && after.Length < 4096
        ? Base64Url.DecodeFromChars(after)
        : throw new ArgumentException("This is not the Place of a stored state. Pass one that a listing or query has returned.", nameof(after));

    public static bool IsEmpty(KeyRange range) => range.Start.Span.SequenceCompareTo(range.End.Span) >= 0;

    public static StateAddress StateOf(KeyValueEntry entry) =>
        StateAddress.Parse(entry.Value.Span) ?? throw RowFormat.Unreadable(entry.Key);

    public byte[] PlaceOf(KeyValueEntry entry) => entry.Key[_prefix.Length..].ToArray();

    public bool Contains(byte[] place) => Range.Contains([.. _prefix, .. place]);

    /// <summary>The part of <see cref="Range"/> that comes after a place in reverse order.</summary>
    public KeyRange Below(byte[]? place) =>
        place is not null && (byte[])[.. _prefix, .. place] is var end && end.AsSpan().SequenceCompareTo(Range.End.Span) < 0
            ? Range with { End = end }
            : Range;

    /// <param name="after">A place; null for the start.</param>
    public async Task<KeyValueEntry[]> ReadAsync(byte[]? after, int limit, CancellationToken token)
    {
        KeyRange range = Range;
        if (after is not null && KeyRange.NextKey([.. _prefix, .. after]) is var next
            && next.AsSpan().SequenceCompareTo(range.Start.Span) > 0) range = range with { Start = next };
        if (IsEmpty(range)) return [];
        if (!(values.FindsOne && index.Shape.IsUnique))
            return await rows.Store.ScanAsync(range, new ScanOptions(Limit: limit), token).ToArrayAsync(token);
        return await rows.Store.GetAsync(range.Start, default, token) is { } only ? [new(range.Start, only)] : [];
    }
}
