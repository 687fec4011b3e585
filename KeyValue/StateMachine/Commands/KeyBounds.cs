namespace Orleans.Raft.KeyValue;

/// <summary>
/// The lowest and the highest key of a transaction's part. They are used to find the part again after splits and
/// merges.
/// </summary>
internal readonly record struct KeyBounds(ReadOnlyMemory<byte> First, ReadOnlyMemory<byte> Last)
{
    /// <summary>Reads a list that <see cref="Write"/> wrote; false if it is malformed.</summary>
    /// <param name="found">Receives copies of the bounds. If null, the bounds are only checked.</param>
    public static bool TryReadAll(ReadOnlySpan<byte> bytes, StoreLimits limits, List<KeyBounds>? found)
    {
        var reader = new ByteReader(bytes);
        while (!reader.IsAtEnd)
        {
            if (!reader.TryBlock(out ReadOnlySpan<byte> first) || !reader.TryBlock(out ReadOnlySpan<byte> last))
                return false;
            bool fit = !first.IsEmpty && Math.Max(first.Length, last.Length) <= limits.MaxKeyBytes;
            if (!fit || (!last.IsEmpty && first.SequenceCompareTo(last) >= 0)) return false;
            found?.Add(new KeyBounds(first.ToArray(), (last.IsEmpty ? first : last).ToArray()));
        }
        return true;
    }

    /// <summary>
    /// Writes the bounds. If both are the same key, it is written only once, so the bounds are never larger than the
    /// transaction part that they describe.
    /// </summary>
    public void Write(ByteBuffer buffer)
    {
        buffer.Block(First.Span);
        buffer.Block(Last.Span.SequenceEqual(First.Span) ? [] : Last.Span);
    }

    public KeyBounds With(ReadOnlyMemory<byte> key) => new(
        key.Span.SequenceCompareTo(First.Span) < 0 ? key : First,
        key.Span.SequenceCompareTo(Last.Span) > 0 ? key : Last);

    public KeyRange ToRange() => new(First, KeyRange.Of(Last).End);
}
