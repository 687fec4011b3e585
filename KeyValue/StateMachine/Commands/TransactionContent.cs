namespace Orleans.Raft.KeyValue;

/// <summary>The conditions and writes of a transaction, or the part of them that lies in one group.</summary>
internal sealed class TransactionContent
{
    public List<TransactionCondition> Conditions { get; } = [];

    public List<WriteOperation> Writes { get; } = new(capacity: 1);

    public bool IsEmpty => Conditions.Count + Writes.Count == 0;

    /// <summary>
    /// Parses a well-formed batch, transaction or prepare. The keys and values point into the given array.
    /// </summary>
    public static TransactionContent Of(byte[] operation, StoreLimits limits)
    {
        var content = new TransactionContent();
        ParsedOperation whole = ParsedOperation.Parse(operation, limits, out _), item = default;
        var reader = new ByteReader(whole.Conditions);
        for (long i = 0; i < whole.ConditionCount; i++)
        {
            ParsedOperation.TryReadCondition(ref reader, limits, ref item);
            content.Conditions.Add(item.HasExpected
                ? new TransactionCondition(Slice(item.Key), null, Slice(item.Expected), item.Family)
                : new TransactionCondition(Slice(item.Key), item.Number, Family: item.Family));
        }
        reader = new ByteReader(whole.Writes);
        for (long i = 0; i < whole.Number; i++)
        {
            ParsedOperation.TryReadTransactionWrite(ref reader, limits, ref item);
            ReadOnlyMemory<byte>? value = item.HasValue ? Slice(item.Value) : default(ReadOnlyMemory<byte>?);
            TimeSpan? timeToLive = item.Number == 0 ? null : TimeSpan.FromMilliseconds(item.Number);
            content.Writes.Add(new WriteOperation(Slice(item.Key), value, item.Family)
            {
                TimeToLive = timeToLive,
                Enqueues = item.Kind == OperationKind.Enqueue,
                IsPatch = item.HasPatch,
            });
        }
        return content;

        ReadOnlyMemory<byte> Slice(ReadOnlySpan<byte> part) =>
            operation.AsSpan().Overlaps(part, out int start) ? operation.AsMemory(start, part.Length) : default;
    }

    /// <summary>The conditions and writes whose keys a group owns.</summary>
    public TransactionContent Within(GroupDescriptor group)
    {
        var part = new TransactionContent();
        part.Conditions.AddRange(Conditions.Where(condition => group.Contains(condition.Key.Span)));
        part.Writes.AddRange(Writes.Where(write => group.Contains(write.Key.Span)));
        return part;
    }

    /// <summary>The lowest and the highest key. The content must not be empty.</summary>
    public KeyBounds FindBounds()
    {
        ReadOnlyMemory<byte> any = Writes.Count > 0 ? Writes[0].Key : Conditions[0].Key;
        var bounds = new KeyBounds(any, any);
        foreach (TransactionCondition condition in Conditions) bounds = bounds.With(condition.Key);
        foreach (WriteOperation write in Writes) bounds = bounds.With(write.Key);
        return bounds;
    }
}
