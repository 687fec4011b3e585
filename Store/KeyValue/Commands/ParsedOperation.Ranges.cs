namespace Orleans.Raft.KeyValue;

/// <content>The write that removes a range.</content>
internal ref partial struct ParsedOperation
{
    private static AnswerStatus ReadRange(ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        long most = 0;
        bool read = reader.TryByte(out byte family) && family <= (byte)ColumnFamily.Write
            && reader.TryBlock(out operation.Key) && reader.TryBlock(out operation.End)
            && reader.TryPositive(out most) && most <= Operation.MostListedRows;
        if (!read || (!operation.End.IsEmpty && operation.Key.SequenceCompareTo(operation.End) >= 0))
            return AnswerStatus.Malformed;
        (operation.Family, operation.MaxRows) = ((ColumnFamily)family, (int)most);
        // A bound may follow a key of the greatest length.
        return Math.Max(operation.Key.Length, operation.End.Length) > limits.MaxKeyBytes + 1
            ? AnswerStatus.KeyTooLarge
            : AnswerStatus.Ok;
    }
}
