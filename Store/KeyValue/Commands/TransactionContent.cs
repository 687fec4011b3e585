using Orleans.Raft.Core;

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
        ParsedOperation whole = ParsedOperation.Parse(operation, limits, out _);
        foreach (ParsedCondition item in whole.Conditions)
        {
            content.Conditions.Add(item.Mark == Operation.HasValue
                ? new TransactionCondition(Slice(item.Key), null, Slice(item.Expected), item.Family)
                : new TransactionCondition(Slice(item.Key), item.Version, Family: item.Family)
                {
                    Range = item.IsRange ? new RangeRead(Slice(item.End), (int)item.RowCount, Slice(item.Expected)) : null,
                });
        }
        foreach (ParsedWrite item in whole.Writes)
        {
            ReadOnlyMemory<byte>? value = item.HasValue ? Slice(item.Value) : default(ReadOnlyMemory<byte>?);
            content.Writes.Add(new WriteOperation(Slice(item.Key), value, item.Family)
            {
                TimeToLive = item.TimeToLiveMilliseconds == 0 ? null : TimeSpan.FromMilliseconds(item.TimeToLiveMilliseconds),
                Enqueues = item.Kind == OperationKind.Enqueue,
                IsPatch = item.IsPatch,
                Derivation = item.Derivation,
                Amount = item.Amount,
                Bounds = item.HasBounds ? new CounterBounds(item.Min, item.Max) : null,
            });
        }
        return content;

        ReadOnlyMemory<byte> Slice(ReadOnlySpan<byte> part) =>
            operation.AsSpan().Overlaps(part, out int start) ? operation.AsMemory(start, part.Length) : default;
    }

    /// <summary>The condition or the bounds that a group's answer to this content reports as failed.</summary>
    public TransactionConflict ConflictOf(in OperationAnswer conflict)
    {
        (int place, long version) = (conflict.Version.Condition, conflict.Version.Version);
        int write = place - Conditions.Count;
        Invariant.Require(conflict.Content is null ? write < 0 : write >= 0 && write < Writes.Count,
            $"the group reported that the condition at index {place} failed, but it got {Conditions.Count} conditions");
        return conflict.Content is { } counter
            ? new TransactionConflict(place, Writes[write].Key, version) { Counter = WriteResults.ReadRefused(counter) }
            : new TransactionConflict(place, Conditions[place].Key, version);
    }

    /// <summary>The conditions and writes whose keys a group owns. Ranges are cut to the group.</summary>
    public TransactionContent Within(GroupDescriptor group)
    {
        var part = new TransactionContent();
        part.Conditions.AddRange(Conditions
            .Where(condition => condition.Range is { } range ? group.Overlaps(condition.Key.Span, range.End.Span) : group.Contains(condition.Key.Span))
            .Select(condition => condition.CutTo(new KeyRange(group.Start, group.End))));
        part.Writes.AddRange(Writes.Where(write => group.Contains(write.Key.Span)));
        return part;
    }

    /// <summary>The lowest and the highest key. The content must not be empty.</summary>
    public KeyBounds FindBounds()
    {
        ReadOnlyMemory<byte> any = Writes.Count > 0 ? Writes[0].Key : Conditions[0].Key;
        var bounds = new KeyBounds(any, any);
        foreach (TransactionCondition condition in Conditions)
            bounds = condition.Range is { } range ? bounds.With(condition.Key).WithRangeEnd(range.End) : bounds.With(condition.Key);
        foreach (WriteOperation write in Writes) bounds = bounds.With(write.Key);
        return bounds;
    }
}
