namespace Orleans.Raft.KeyValue;

/// <content>The writes of a restore.</content>
internal ref partial struct ParsedOperation
{
    /// <summary>Puts the first key into <see cref="Key"/>.</summary>
    private static AnswerStatus ReadRestoring(ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        if (!reader.TryPositive(out operation.BaseVersion) || operation.BaseVersion > Operation.MaxBaseVersion)
            return AnswerStatus.Malformed;
        if (operation.Kind == OperationKind.RaiseVersions)
        {
            bool read = reader.TryBlock(out operation.Key) && reader.TryBlock(out operation.End);
            return read ? AnswerStatus.Ok : AnswerStatus.Malformed;
        }
        operation.EncodedWrites = reader.Rest;
        do
        {
            if (!EncodedRow.TryRead(ref reader, out EncodedRow row) || row.Version > operation.BaseVersion)
                return AnswerStatus.Malformed;
            if (row.Key.Length > limits.MaxKeyBytes) return AnswerStatus.KeyTooLarge;
            if (row.Value.Length > limits.MaxValueBytes) return AnswerStatus.ValueTooLarge;
            if (operation.Key.IsEmpty) operation.Key = row.Key;
        }
        while (!reader.IsAtEnd);
        return AnswerStatus.Ok;
    }
}
