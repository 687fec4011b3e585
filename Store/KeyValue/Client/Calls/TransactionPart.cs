namespace Orleans.Raft.KeyValue;

/// <summary>One group's part of an attempt to commit a transaction, with the group's answer.</summary>
internal sealed class TransactionPart(GroupDescriptor owner)
{
    // The indexes of this part's conditions and writes in the whole transaction.
    private readonly List<int> _conditionPlaces = [];
    private readonly List<int> _writePlaces = [];

    public GroupDescriptor Owner => owner;

    public TransactionContent Content { get; } = new();

    /// <summary>Whether a prepare was sent and the group has not refused it.</summary>
    public bool MayHoldLocks { get; set; }

    /// <summary>The group's answer. Its status is 0 until the group has answered.</summary>
    public OperationAnswer Answer { get; set; }

    public bool HasSucceeded => Answer.Status == AnswerStatus.Committed;

    /// <summary>The indexes, in the whole transaction, of the conditions that the group has not checked.</summary>
    public IReadOnlyList<int> UncheckedConditions =>
        Answer.Status is AnswerStatus.Committed or AnswerStatus.Conflict ? [] : _conditionPlaces;

    /// <summary>
    /// Divides a transaction by the ranges of a map. The first part decides, and the others come in key order. Rows for
    /// queues cannot be prepared, so they are the first part. They wait for no key's lock, so they may lie anywhere. If
    /// they and a transaction that has read a range around the queue wait for each other, the groups abort the overdue one.
    /// </summary>
    /// <exception cref="QueuesApartException">The rows for queues lie in several groups.</exception>
    public static TransactionPart[] Divide(TransactionContent transaction, RangeMap ranges)
    {
        var parts = new Dictionary<GroupDescriptor, TransactionPart>(ReferenceEqualityComparer.Instance);
        for (int i = 0; i < transaction.Conditions.Count; i++)
        {
            TransactionCondition condition = transaction.Conditions[i];
            if (condition.Range is not { } read) Add(condition, i);
            else foreach ((_, KeyRange piece) in ranges.Divide(new KeyRange(condition.Key, read.End))) Add(condition.CutTo(piece), i);
        }
        TransactionPart? queued = null;
        for (int i = 0; i < transaction.Writes.Count; i++)
        {
            WriteOperation write = transaction.Writes[i];
            TransactionPart part = write.Enqueues ? queued ??= new(ranges.Find(write.Key.Span)) : PartOf(write.Key);
            if (!part.Owner.Contains(write.Key.Span)) throw new QueuesApartException();
            part.Content.Writes.Add(write);
            part._writePlaces.Add(i);
        }
        TransactionPart[] sorted = [.. parts.Values];
        Array.Sort(sorted, static (one, other) => one.Owner.Start.AsSpan().SequenceCompareTo(other.Owner.Start));
        return queued is null ? sorted : [queued, .. sorted];

        void Add(TransactionCondition condition, int place)
        {
            TransactionPart part = PartOf(condition.Key);
            part.Content.Conditions.Add(condition);
            part._conditionPlaces.Add(place);
        }

        TransactionPart PartOf(ReadOnlyMemory<byte> key)
        {
            GroupDescriptor group = ranges.Find(key.Span);
            return parts.TryGetValue(group, out TransactionPart? part)
                ? part
                : parts[group] = new TransactionPart(group);
        }
    }

    /// <summary>The condition that failed in this group; null if the group reported no conflict.</summary>
    /// <param name="conditions">How many conditions the whole transaction has.</param>
    public TransactionConflict? FindConflict(int conditions)
    {
        if (Answer.Status != AnswerStatus.Conflict) return null;
        TransactionConflict own = Content.ConflictOf(Answer);
        int write = own.Condition - _conditionPlaces.Count;
        return own with { Condition = write < 0 ? _conditionPlaces[own.Condition] : conditions + _writePlaces[write] };
    }

    /// <summary>Joins the answers of a committed transaction's parts.</summary>
    public static TransactionResult JoinResults(TransactionPart[] parts, int writeCount)
    {
        long[] versions = new long[writeCount];
        SortedList<int, long>? counters = null;
        SortedList<int, TimeSpan?>? timesLeft = null;
        foreach (TransactionPart part in parts)
        {
            foreach (int place in part._writePlaces) versions[place] = part.Answer.Version.Version;
            if (part.Answer.Content is not { } results) continue;
            long[] own = [.. part._writePlaces.Select(place => versions[place])];
            var found = new Queue<long>(WriteResults.Read(results, own, out TimeSpan?[] times));
            int bounded = 0;
            foreach ((int index, int place) in part._writePlaces.Index())
            {
                versions[place] = own[index];
                if (part.Content.Writes[index].Derivation == Derivation.Increment) (counters ??= [])[place] = found.Dequeue();
                if (part.Content.Writes[index].Bounds is not null) (timesLeft ??= [])[place] = times[bounded++];
            }
        }
        return new TransactionResult(null, versions)
        {
            Counters = counters is null ? [] : [.. counters.Values],
            TimesLeft = timesLeft is null ? [] : [.. timesLeft.Values],
        };
    }
}

/// <summary>A transaction adds rows to queues that lie in different groups. Nothing was written.</summary>
internal sealed class QueuesApartException() : Exception("The queues of a transaction lie in different groups.");
