using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The keys of a space that count. A split or a range delete narrows the clip at once; a checkpoint deletes the rest.
/// </summary>
/// <param name="End">Exclusive; null if there is no end.</param>
internal sealed record KeyClip(byte[] Start, byte[]? End)
{
    // Indexed by column family; null if none has a gap.
    private KeyGaps[]? _gaps;

    public static KeyClip Whole { get; } = new([], null);

    public bool IsWhole => Start.Length == 0 && End is null && _gaps is null;

    public bool IsEmpty => End is not null && End.AsSpan().SequenceCompareTo(Start) <= 0;

    public KeyGaps GapsOf(ColumnFamily family) => _gaps?[(int)family] ?? KeyGaps.None;

    public bool Contains(ColumnFamily family, ReadOnlySpan<byte> key) =>
        (Start.Length == 0 || key.SequenceCompareTo(Start) >= 0) && (End is null || key.SequenceCompareTo(End) < 0)
        && _gaps?[(int)family].Find(key) is null;

    public KeyClip Without(ColumnFamily family, KeyRange range)
    {
        KeyGaps[] gaps = [.. Enumerable.Range(0, IRows.Families).Select(i => GapsOf((ColumnFamily)i))];
        gaps[(int)family] = gaps[(int)family].With(range);
        return this with { _gaps = gaps };
    }

    public KeyClip Below(ReadOnlySpan<byte> key) =>
        End is null || key.SequenceCompareTo(End) < 0 ? this with { End = key.ToArray() } : this;

    public KeyClip From(ReadOnlySpan<byte> key) =>
        key.SequenceCompareTo(Start) > 0 ? this with { Start = key.ToArray() } : this;
}
