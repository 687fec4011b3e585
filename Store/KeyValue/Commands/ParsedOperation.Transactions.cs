namespace Orleans.Raft.KeyValue;

/// <content>Batches, transactions, and the expiry of rows.</content>
internal ref partial struct ParsedOperation
{
    public readonly ParsedItems<ParsedCondition> Conditions => new(_conditions, _limits);

    /// <summary>The writes of a batch or transaction.</summary>
    public readonly ParsedItems<ParsedWrite> Writes => new(WriteCount > 0 ? EncodedWrites : default, _limits);

    /// <summary>The <see cref="FeatureLevel"/> that a group needs for this operation.</summary>
    public readonly int Level => Math.Max(Operation.LevelOf(Kind), _contentLevel);

    private static AnswerStatus ReadBatch(ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        if (!reader.TryPositive(out operation.WriteCount) || operation.WriteCount == 0) return AnswerStatus.Malformed;
        operation.EncodedWrites = reader.Rest;
        for (long i = 0; i < operation.WriteCount; i++)
        {
            if (reader.Rest is not [(byte)OperationKind.Put or (byte)OperationKind.Delete, ..]) return AnswerStatus.Malformed;
            if (default(ParsedWrite).Read(ref reader, limits) is not AnswerStatus.Ok and var status) return status;
        }
        return AnswerStatus.Ok;
    }

    private static AnswerStatus ReadTransaction(ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        long contentBytes = reader.Rest.Length, rows = 0;
        if (!reader.TryPositive(out long count)) return AnswerStatus.Malformed;
        ReadOnlySpan<byte> conditions = reader.Rest;
        for (long i = 0; i < count; i++)
        {
            ParsedCondition condition = default;
            if (condition.Read(ref reader, limits) is not AnswerStatus.Ok and var status) return status;
            if (!condition.IsRange) continue;
            operation._contentLevel = FeatureLevel.Release060;
            // A prepared part must still be valid after a split has cut its ranges.
            contentBytes += condition.GrowthBytes(limits);
            if (contentBytes > limits.MaxBatchBytes || (rows += condition.RowCount) > RangeRead.MaxRows) return AnswerStatus.BatchTooLarge;
        }
        operation._conditions = conditions[..^reader.Rest.Length];
        if (!reader.TryPositive(out operation.WriteCount) || count + operation.WriteCount == 0) return AnswerStatus.Malformed;
        return ReadWrites(ref reader, limits, ref operation);
    }

    private static AnswerStatus ReadWrites(ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        operation.EncodedWrites = reader.Rest;
        for (long i = 0; i < operation.WriteCount; i++)
        {
            ParsedWrite write = default;
            if (write.Read(ref reader, limits) is not AnswerStatus.Ok and var status) return status;
            // A row of a queue must be visible as soon as it has its place, so it cannot be prepared.
            if (write.Kind == OperationKind.Enqueue && operation.Kind == OperationKind.Prepare) return AnswerStatus.Malformed;
            operation.HasPatch |= write.IsPatch;
            operation.HasTimeToLive |= write.TimeToLiveMilliseconds > 0;
            if (write.Derivation != Derivation.None) operation.DerivedCount++;
            if (write.HasBounds) operation.BoundedCount++;
            operation._contentLevel = Math.Max(operation._contentLevel,
                write.HasBounds ? FeatureLevel.BoundedIncrements
                : write.Derivation != Derivation.None ? Operation.LevelOf(write.Derivation,
                    write.TimeToLiveMilliseconds > 0)
                : write.IsPatch ? FeatureLevel.Patches
                : write.Kind == OperationKind.Enqueue ? FeatureLevel.EnqueueInTransaction : 0);
        }
        return operation is { HasPatch: true, DerivedCount: > 0 } ? AnswerStatus.Malformed : AnswerStatus.Ok;
    }

    private static AnswerStatus ReadStep(ref ByteReader reader, StoreLimits limits, ref ParsedOperation operation)
    {
        TransactionStep step = default;
        if (!step.TryRead(operation.Kind, ref reader) || !KeyBounds.TryReadAll(step.Parts, limits, found: null, out bool hasRange))
            return AnswerStatus.Malformed;
        if (step.Key.Length > limits.MaxKeyBytes) return AnswerStatus.KeyTooLarge;
        operation.Key = step.Key;
        if (hasRange || (operation.Kind == OperationKind.Finish && step.End.IsEmpty)) operation._contentLevel = FeatureLevel.Release060;
        return Operation.HasContent(operation.Kind)
            ? ReadTransaction(ref reader, limits, ref operation)
            : AnswerStatus.Ok;
    }

    private static AnswerStatus ReadExpire(ref ByteReader reader, ref ParsedOperation operation)
    {
        if (!reader.TryPositive(out operation.Milliseconds) || !reader.TryPositive(out long most) || most is 0 or > int.MaxValue)
            return AnswerStatus.Malformed;
        operation.MaxRows = (int)most;
        return AnswerStatus.Ok;
    }
}
