namespace Orleans.Raft.KeyValue;

/// <summary>A parsed condition of a transaction. The spans point into the encoded operation.</summary>
internal ref struct ParsedCondition : IParsedItem
{
    /// <summary><see cref="Operation.HasVersion"/>, <see cref="Operation.HasValue"/> or <see cref="Operation.HasRange"/>.</summary>
    public byte Mark;
    public ColumnFamily Family;

    /// <summary>The key, or the start of the range.</summary>
    public ReadOnlySpan<byte> Key;

    /// <summary>The end of the range; empty if it is open.</summary>
    public ReadOnlySpan<byte> End;

    /// <summary>The value, or the range's <see cref="RangeDigest"/>.</summary>
    public ReadOnlySpan<byte> Expected;
    public long Version;
    public long RowCount;

    public readonly bool IsRange => Mark == Operation.HasRange;

    /// <summary>By how many bytes a range can grow when splits replace its bounds.</summary>
    public readonly int GrowthBytes(StoreLimits limits) =>
        IsRange ? (2 * BlockBytes(limits.MaxKeyBytes + 1)) - BlockBytes(Key.Length) - BlockBytes(End.Length) : 0;

    public AnswerStatus Read(scoped ref ByteReader reader, StoreLimits limits)
    {
        if (!reader.TryByte(out Mark) || Mark is < Operation.HasVersion or > Operation.HasRange) return AnswerStatus.Malformed;
        AnswerStatus status = ParsedOperation.ReadKey(ref reader, limits, out Family, out Key);
        if (status != AnswerStatus.Ok) return status;
        if (Mark == Operation.HasValue) return ParsedOperation.ReadValue(ref reader, limits, out Expected);
        bool read = IsRange
            ? reader.TryBlock(out End) && End.Length <= limits.MaxKeyBytes + 1 && (End.IsEmpty || Key.SequenceCompareTo(End) < 0)
                && reader.TryPositive(out RowCount) && RowCount <= RangeRead.MaxRows && reader.TryBytes(RangeDigest.Bytes, out Expected)
            : reader.TryPositive(out Version);
        return read ? AnswerStatus.Ok : AnswerStatus.Malformed;
    }

    private static int BlockBytes(int length) => ByteBuffer.VarintLength((ulong)length) + length;
}
