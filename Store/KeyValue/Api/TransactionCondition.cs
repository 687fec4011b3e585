namespace Orleans.Raft.KeyValue;

/// <summary>A condition that a transaction places on one key.</summary>
/// <param name="Version">
/// The version that the key must have, or 0 if it must be missing. If null, the value is compared instead.
/// </param>
/// <param name="Value">The value that the key must have, if <paramref name="Version"/> is null.</param>
internal readonly record struct TransactionCondition(
    ReadOnlyMemory<byte> Key, long? Version, ReadOnlyMemory<byte> Value = default,
    ColumnFamily Family = ColumnFamily.Default)
{
    /// <summary>If set, the condition is that the range from the key on still has these rows.</summary>
    internal RangeRead? Range { get; init; }

    /// <summary>The part of a condition on a range that lies within an overlapping one. Other conditions stay whole.</summary>
    internal TransactionCondition CutTo(KeyRange bounds)
    {
        if (Range is not { } read) return this;
        var part = new KeyRange(Key.Span.SequenceCompareTo(bounds.Start.Span) < 0 ? bounds.Start : Key,
            read.End.IsEmpty || (!bounds.End.IsEmpty && bounds.End.Span.SequenceCompareTo(read.End.Span) < 0) ? bounds.End : read.End);
        return this with { Key = part.Start, Range = read.CutTo(part) };
    }
}
