using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Applies transactions: conditional writes that take effect together or not at all.</content>
internal sealed partial class GroupState
{
    /// <summary>
    /// Once an entry has checked ranges or built derived writes of so many bytes, its further transactions with either come
    /// with the next.
    /// </summary>
    private const int MaxCheckedBytes = 4 << 20;

    /// <summary>Checking a row costs as much as checking so many bytes.</summary>
    private const int CheckedRowBytes = 400;

    /// <summary>
    /// Whether prepares of different entries may lock a key that they only read. Without the leader's line, a stream of
    /// such readers would starve the key's writers.
    /// </summary>
    private bool SharesReadLocks => Level.Number >= FeatureLevel.LockLine;

    private Outcome Transact(in ParsedOperation transaction) =>
        FindRefusal(in transaction) ?? Commit(transaction.Writes, transaction.WriteCount);

    private Outcome Commit(ParsedItems<ParsedWrite> writes, long count)
    {
        // A transaction without writes changes nothing, so it does not use up a version.
        ulong taken = count > 0 ? TakeVersion() : _lastVersion;
        foreach (ParsedWrite write in writes)
        {
            long deadline = write.TimeToLiveMilliseconds == 0 ? 0 : DeadlineAfter(GroupTimeMilliseconds, write.TimeToLiveMilliseconds);
            if (write.Kind == OperationKind.Enqueue) Enqueue(write.Family, write.Key, write.Value);
            else Store(in write, new RowHeader(taken, deadline));
        }
        return new Outcome(AnswerStatus.Committed, Version: new((long)taken));
    }

    /// <summary>Why a transaction or a part of one cannot be applied now; null if it can.</summary>
    private Outcome? FindRefusal(in ParsedOperation transaction)
    {
        bool isPrepare = transaction.Kind == OperationKind.Prepare;
        if (FindKeyRefusal(in transaction, isPrepare) is { } refusal) return refusal;
        long index = 0, rangeBytes = 0;
        for (ParsedItems<ParsedCondition> conditions = transaction.Conditions; conditions.MoveNext(); index++)
        {
            ParsedCondition condition = conditions.Current;
            ulong version = 0;
            AnswerStatus status = condition.IsRange ? CheckRange(in condition, isPrepare, ref rangeBytes)
                : Holds(in condition, out version) ? AnswerStatus.Ok : AnswerStatus.Conflict;
            if (status == AnswerStatus.Ok || (conditions.IsAtLast && Faults.Has(FaultPoint.LastConditionIgnored))) continue;
            return status == AnswerStatus.Conflict ? new Outcome(status, Version: new((long)version, index)) : status;
        }
        return null;
    }

    private AnswerStatus? FindKeyRefusal(in ParsedOperation transaction, bool isPrepare)
    {
        foreach (ParsedCondition condition in transaction.Conditions)
        {
            if (!condition.IsRange)
            {
                if (!Owns(condition.Key)) return AnswerStatus.WrongRange;
                if (IsLocked(isPrepare, condition.Family, condition.Key, isWrite: false)) return LockedAnswer.Status;
            }
            else if (!Descriptor.ContainsRange(condition.Key, condition.End)) return AnswerStatus.WrongRange;
            else if (Transactions.Locks.BlocksRange(condition.Family, condition.Key, condition.End,
                isPrepare && !SharesReadLocks))
                return LockedAnswer.Status;
            else if (Transactions.CheckedBytes >= MaxCheckedBytes) return AnswerStatus.Busy;
        }
        foreach (ParsedWrite write in transaction.Writes)
        {
            if (!Owns(write.Key)) return AnswerStatus.WrongRange;
            if (write.Kind == OperationKind.Enqueue)
            {
                if (FindEnqueueRefusal(write.Family, write.Key) is { } refusal) return refusal;
            }
            // A row that is due has no time left to keep, so a derived write waits until it is removed.
            else if (IsLocked(isPrepare, write.Family, write.Key, isWrite: true)
                || (write.Derivation != Derivation.None && IsDue(write.Family, write.Key, GroupTimeMilliseconds)))
                return LockedAnswer.Status;
        }
        return null;
    }

    /// <summary>
    /// Whether a key is unavailable to a transaction. A prepare may not lock a row that is due to expire, because a
    /// stream of prepares would keep the row alive.
    /// </summary>
    private bool IsLocked(bool isPrepare, ColumnFamily family, ReadOnlySpan<byte> key, bool isWrite) =>
        (isPrepare && (isWrite || !SharesReadLocks)
            ? Transactions.Locks.BlocksPrepare(family, key, isWrite)
            : Transactions.Locks.Blocks(family, key, isWrite))
        || (isPrepare && IsDue(family, key, GroupTimeMilliseconds));

    /// <param name="version">The key's current version; 0 if it is missing.</param>
    private bool Holds(in ParsedCondition condition, out ulong version)
    {
        RowSummary? row = Rows.FindSummary(condition.Family, condition.Key);
        version = row is null ? 0 : VersionOf(row.Value.Header);
        if (condition.Mark != Operation.HasValue) return version == (ulong)condition.Version;
        return Rows.TryGet(condition.Family, condition.Key, out ReadOnlySpan<byte> value, out _)
            && condition.Expected.SequenceEqual(value);
    }

    /// <summary>Checks that a range has the rows that the client read. It never reads much more than a client may.</summary>
    /// <param name="bytes">The size of the rows in the transaction's ranges so far.</param>
    private AnswerStatus CheckRange(in ParsedCondition range, bool isPrepare, ref long bytes)
    {
        using var digest = new RangeDigest();
        using IRowCursor cursor = Rows.Cursor(range.Family);
        long rows = 0;
        Transactions.CheckedBytes += CheckedRowBytes;
        for (bool found = cursor.SeekAtOrAfter(range.Key);
            found && (range.End.IsEmpty || cursor.Key.Span.SequenceCompareTo(range.End) < 0); found = cursor.MoveNext())
        {
            int size = cursor.Key.Length + cursor.Value.Length;
            Transactions.CheckedBytes += CheckedRowBytes + size;
            if (++rows > range.RowCount || (bytes += size) > Limits.MaxBatchBytes) return AnswerStatus.Conflict;
            if (isPrepare && IsDue(cursor.Header, GroupTimeMilliseconds)) return LockedAnswer.Status;
            digest.Add(cursor.Key.Span, VersionOf(cursor.Header));
        }
        bool isSame = rows == range.RowCount && (range.Expected.SequenceEqual(digest.Finish()) || Faults.Has(FaultPoint.RangeCheckedByCount));
        return isSame ? AnswerStatus.Ok : AnswerStatus.Conflict;
    }
}
