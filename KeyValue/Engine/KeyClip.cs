namespace Orleans.Raft.KeyValue;

/// <summary>The keys of a space that count. A split narrows the clip at once; a checkpoint deletes the rest.</summary>
/// <param name="End">Exclusive; null if there is no end.</param>
internal sealed record KeyClip(byte[] Start, byte[]? End)
{
    public static KeyClip Whole { get; } = new([], null);

    public bool IsWhole => Start.Length == 0 && End is null;

    public bool IsEmpty => End is not null && End.AsSpan().SequenceCompareTo(Start) <= 0;

    public bool Contains(ReadOnlySpan<byte> key) =>
        (Start.Length == 0 || key.SequenceCompareTo(Start) >= 0) && (End is null || key.SequenceCompareTo(End) < 0);

    public KeyClip Below(ReadOnlySpan<byte> key) =>
        End is null || key.SequenceCompareTo(End) < 0 ? this with { End = key.ToArray() } : this;

    public KeyClip From(ReadOnlySpan<byte> key) =>
        key.SequenceCompareTo(Start) > 0 ? this with { Start = key.ToArray() } : this;
}
