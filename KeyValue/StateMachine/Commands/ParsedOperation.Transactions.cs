namespace Orleans.Raft.KeyValue;

/// <content>Transactions, and the expiry of rows.</content>
internal ref partial struct ParsedOperation
{
    /// <summary>Reads one condition of a transaction: a key with a version in <see cref="Number"/>, or with an expected
    /// value.</summary>
    public static AnswerStatus TryReadCondition(
        ref ByteReader reader, StoreLimits limits, ref ParsedOperation condition)
    {
        if (!reader.TryByte(out byte kind) || kind is not (Operation.HasVersion or Operation.HasValue))
            return AnswerStatus.Malformed;
        condition.HasExpected = kind == Operation.HasValue;
        AnswerStatus status = ReadKey(ref reader, limits, ref condition);
        if (status != AnswerStatus.Ok) return status;
        if (condition.HasExpected) return ReadValue(ref reader, limits, ref condition.Expected);
        return reader.TryPositive(out condition.Number) ? AnswerStatus.Ok : AnswerStatus.Malformed;
    }

    /// <summary>
    /// Reads one write of a transaction; a time to live is in <see cref="Number"/>, 0 if there is none.
    /// </summary>
    public static AnswerStatus TryReadTransactionWrite(
        ref ByteReader reader, StoreLimits limits, ref ParsedOperation write)
    {
        write.Number = 0;
        write.HasPatch = false;
        if (reader.IsAtEnd || reader.Rest[0] is (byte)OperationKind.Put or (byte)OperationKind.Delete)
            return TryReadWrite(ref reader, limits, ref write);
        reader.TryByte(out byte mark);
        write.Kind = mark == (byte)OperationKind.Enqueue ? OperationKind.Enqueue : OperationKind.Put;
        if (write.Kind == OperationKind.Enqueue) return ReadEnqueue(ref reader, limits, ref write);
        int put = mark & ~Operation.Patched;
        if (put is not ((byte)OperationKind.Put or Operation.PutForTime)) return AnswerStatus.Malformed;
        write.HasPatch = put != mark;
        AnswerStatus status = ReadKeyAndValue(ref reader, limits, ref write);
        if (status == AnswerStatus.Ok && write.HasPatch) status = CheckPatch(in write, limits);
        if (status != AnswerStatus.Ok || put != Operation.PutForTime) return status;
        bool read =
            reader.TryPositive(out write.Number) && write.Number > 0 && write.Number <= FoundVersion.MaxMilliseconds;
        return read ? AnswerStatus.Ok : AnswerStatus.Malformed;
    }

    /// <summary>Whether a group needs a higher <see cref="FeatureLevel"/> for this operation.</summary>
    public readonly bool NeedsMoreThan(int level, StoreLimits limits)
    {
        if (Operation.LevelOf(Kind) > level || (HasPatch && level < FeatureLevel.Patches)) return true;
        if (level >= FeatureLevel.EnqueueInTransaction || !Operation.HasContent(Kind)) return false;
        var writes = new ByteReader(Writes);
        ParsedOperation write = default;
        for (bool isRead = true; isRead && write.Kind != OperationKind.Enqueue;)
            isRead = TryReadTransactionWrite(ref writes, limits, ref write) == AnswerStatus.Ok;
        return write.Kind == OperationKind.Enqueue;
    }

    private static AnswerStatus CheckPatch(in ParsedOperation write, StoreLimits limits) =>
        !RowPatch.TryRead(write.Key, write.Value, out RowPatch patch) ? AnswerStatus.Malformed
        : patch.BaseKey.Length > limits.MaxKeyBytes ? AnswerStatus.KeyTooLarge
        : patch.Length > limits.MaxValueBytes ? AnswerStatus.ValueTooLarge
        : AnswerStatus.Ok;

    private static AnswerStatus ReadTransaction(
        ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        if (!reader.TryPositive(out operation.ConditionCount)) return AnswerStatus.Malformed;
        ReadOnlySpan<byte> conditions = reader.Rest;
        ParsedOperation part = default;
        for (long i = 0; i < operation.ConditionCount; i++)
        {
            AnswerStatus status = TryReadCondition(ref reader, limits, ref part);
            if (status != AnswerStatus.Ok) return status;
        }
        operation.Conditions = conditions[..^reader.Rest.Length];
        if (!reader.TryPositive(out operation.Number) || operation.ConditionCount + operation.Number == 0)
            return AnswerStatus.Malformed;
        operation.Writes = reader.Rest;
        for (long i = 0; i < operation.Number; i++)
        {
            AnswerStatus status = TryReadTransactionWrite(ref reader, limits, ref part);
            operation.HasPatch |= part.HasPatch;
            operation.HasTimeToLive |= part.Number > 0;
            if (status != AnswerStatus.Ok) return status;
            // A row of a queue must be visible as soon as it has its place, so it cannot be prepared.
            if (part.Kind == OperationKind.Enqueue && operation.Kind == OperationKind.Prepare) return AnswerStatus.Malformed;
        }
        return AnswerStatus.Ok;
    }

    private static AnswerStatus ReadStep(ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        TransactionStep step = default;
        if (!step.TryRead(operation.Kind, ref reader) || !KeyBounds.TryReadAll(step.Parts, limits, found: null))
            return AnswerStatus.Malformed;
        if (step.Key.Length > limits.MaxKeyBytes) return AnswerStatus.KeyTooLarge;
        operation.Key = step.Key;
        return Operation.HasContent(operation.Kind)
            ? ReadTransaction(ref reader, limits, ref operation)
            : AnswerStatus.Ok;
    }

    private static AnswerStatus ReadExpire(ref ByteReader reader, ref ParsedOperation operation)
    {
        bool read = reader.TryPositive(out operation.Number) && reader.TryPositive(out operation.Total.Bytes)
            && operation.Total.Bytes is > 0 and <= int.MaxValue;
        return read ? AnswerStatus.Ok : AnswerStatus.Malformed;
    }
}
