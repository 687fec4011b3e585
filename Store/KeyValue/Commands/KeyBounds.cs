namespace Orleans.Raft.KeyValue;

/// <summary>
/// The lowest and the highest key of a transaction's part. They are used to find the part again after splits and
/// merges.
/// </summary>
/// <param name="IsRangeEnd">
/// Whether <paramref name="Last"/> is the exclusive end of a condition's range instead, which is empty if that is open.
/// </param>
internal readonly record struct KeyBounds(ReadOnlyMemory<byte> First, ReadOnlyMemory<byte> Last, bool IsRangeEnd = false)
{
    private bool IsOpen => IsRangeEnd && Last.IsEmpty;

    /// <summary>Reads a list that <see cref="Write"/> wrote; false if it is malformed.</summary>
    /// <param name="found">Receives copies of the bounds. If null, the bounds are only checked.</param>
    public static bool TryReadAll(ReadOnlySpan<byte> bytes, StoreLimits limits, List<KeyBounds>? found) =>
        TryReadAll(bytes, limits, found, out _);

    /// <inheritdoc cref="TryReadAll(ReadOnlySpan{byte}, StoreLimits, List{KeyBounds})"/>
    public static bool TryReadAll(ReadOnlySpan<byte> bytes, StoreLimits limits, List<KeyBounds>? found, out bool hasRangeEnd)
    {
        hasRangeEnd = false;
        var reader = new ByteReader(bytes);
        while (!reader.IsAtEnd)
        {
            bool isRangeEnd = reader.Rest[0] == 0 && reader.TryByte(out _);
            hasRangeEnd |= isRangeEnd;
            if (!reader.TryBlock(out ReadOnlySpan<byte> first) || !reader.TryBlock(out ReadOnlySpan<byte> last))
                return false;
            bool fit = !first.IsEmpty && Math.Max(first.Length, last.Length - (isRangeEnd ? 1 : 0)) <= limits.MaxKeyBytes;
            if (!fit || (!last.IsEmpty && first.SequenceCompareTo(last) >= 0)) return false;
            found?.Add(new KeyBounds(first.ToArray(), (last.IsEmpty && !isRangeEnd ? first : last).ToArray(), isRangeEnd));
        }
        return true;
    }

    /// <summary>
    /// Writes the bounds. If both are the same key, it is written only once, so the bounds are never larger than the
    /// transaction part that they describe. A zero byte comes before bounds with the end of a range.
    /// </summary>
    public void Write(ByteBuffer buffer)
    {
        if (IsRangeEnd) buffer.Byte(0);
        buffer.Block(First.Span);
        buffer.Block(Last.Span.SequenceEqual(First.Span) ? [] : Last.Span);
    }

    public KeyBounds With(ReadOnlyMemory<byte> key) =>
        key.Span.SequenceCompareTo(First.Span) < 0 ? this with { First = key }
        : !IsOpen && key.Span.SequenceCompareTo(Last.Span) >= 0 ? new(First, key)
        : this;

    public KeyBounds WithRangeEnd(ReadOnlyMemory<byte> end) =>
        !IsOpen && (end.IsEmpty || end.Span.SequenceCompareTo(Last.Span) > 0) ? new(First, end, IsRangeEnd: true) : this;

    public bool IsWithin(GroupDescriptor group) =>
        IsRangeEnd ? group.ContainsRange(First.Span, Last.Span) : group.Contains(First.Span) && group.Contains(Last.Span);

    public KeyRange ToRange() => new(First, IsRangeEnd ? Last : KeyRange.Of(Last).End);
}
