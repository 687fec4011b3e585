namespace Orleans.Raft.KeyValue;

/// <content>The write that removes a range.</content>
internal ref partial struct ParsedOperation
{
    /// <summary>
    /// Puts the range into <see cref="Key"/> and <see cref="End"/>, and the most listed rows into <see cref="Number"/>.
    /// </summary>
    private static AnswerStatus ReadRange(ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        bool read = reader.TryByte(out byte family) && family <= (byte)ColumnFamily.Write
            && reader.TryBlock(out operation.Key) && reader.TryBlock(out operation.End)
            && reader.TryPositive(out operation.Number) && operation.Number <= Operation.MostListedRows;
        if (!read || (!operation.End.IsEmpty && operation.Key.SequenceCompareTo(operation.End) >= 0))
            return AnswerStatus.Malformed;
        operation.Family = (ColumnFamily)family;
        // A bound may follow a key of the greatest length.
        return Math.Max(operation.Key.Length, operation.End.Length) > limits.MaxKeyBytes + 1
            ? AnswerStatus.KeyTooLarge
            : AnswerStatus.Ok;
    }
}
