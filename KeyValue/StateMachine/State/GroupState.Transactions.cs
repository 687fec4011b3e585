using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <content>Applies transactions: conditional writes that take effect together or not at all.</content>
public sealed partial class GroupState
{
    private Outcome Transact(in ParsedOperation transaction)
    {
        if (FindRefusal(in transaction) is { } refusal) return refusal;
        ParsedOperation part = default;
        // A transaction without writes changes nothing, so it does not use up a version.
        ulong taken = transaction.Number > 0 ? TakeVersion() : _lastVersion;
        var writes = new ByteReader(transaction.Writes);
        for (long i = 0; i < transaction.Number; i++)
        {
            ParsedOperation.TryReadTransactionWrite(ref writes, Limits, ref part);
            long deadline = part.Number == 0 ? 0 : DeadlineAfter(GroupTimeMilliseconds, part.Number);
            if (part.Kind == OperationKind.Enqueue) Enqueue(in part);
            else Store(in part, new RowHeader(taken, deadline));
        }
        return new Outcome(AnswerStatus.Committed, Version: new((long)taken));
    }

    /// <summary>Why a transaction or a part of one cannot be applied now; null if it can.</summary>
    private Outcome? FindRefusal(in ParsedOperation transaction)
    {
        ParsedOperation part = default;
        if (FindKeyRefusal(in transaction, ref part) is { } refusal) return refusal;
        var conditions = new ByteReader(transaction.Conditions);
        for (long i = 0; i < transaction.ConditionCount; i++)
        {
            ParsedOperation.TryReadCondition(ref conditions, Limits, ref part);
            bool isIgnored = i == transaction.ConditionCount - 1 && Faults.Has(FaultPoint.LastConditionIgnored);
            if (!Holds(in part, out ulong version) && !isIgnored)
                return new Outcome(AnswerStatus.Conflict, Version: new((long)version, i));
        }
        return null;
    }

    private AnswerStatus? FindKeyRefusal(in ParsedOperation transaction, ref ParsedOperation part)
    {
        var conditions = new ByteReader(transaction.Conditions);
        for (long i = 0; i < transaction.ConditionCount; i++)
        {
            ParsedOperation.TryReadCondition(ref conditions, Limits, ref part);
            if (!Owns(part.Key)) return AnswerStatus.WrongRange;
            if (IsLocked(transaction.Kind, in part, isWrite: false)) return LockedAnswer.Status;
        }
        var writes = new ByteReader(transaction.Writes);
        for (long i = 0; i < transaction.Number; i++)
        {
            ParsedOperation.TryReadTransactionWrite(ref writes, Limits, ref part);
            if (!Owns(part.Key)) return AnswerStatus.WrongRange;
            if (part.Kind != OperationKind.Enqueue)
            {
                if (IsLocked(transaction.Kind, in part, isWrite: true)) return LockedAnswer.Status;
            }
            else if (FindEnqueueRefusal(in part) is { } refusal)
            {
                return refusal;
            }
        }
        return null;
    }

    /// <summary>
    /// Whether a key is unavailable to a transaction. A prepare may not lock a row that is due to expire, because a
    /// stream of prepares would keep the row alive.
    /// </summary>
    private bool IsLocked(OperationKind kind, in ParsedOperation part, bool isWrite) => kind == OperationKind.Prepare
        ? Transactions.Locks.BlocksPrepare(part.Family, part.Key, isWrite)
            || IsDue(part.Family, part.Key, GroupTimeMilliseconds)
        : Transactions.Locks.Blocks(part.Family, part.Key, isWrite);

    /// <param name="version">The key's current version; 0 if it is missing.</param>
    private bool Holds(in ParsedOperation condition, out ulong version)
    {
        bool found = Rows.TryGet(condition.Family, condition.Key, out ReadOnlySpan<byte> value, out RowHeader header);
        version = found ? VersionOf(header) : 0;
        return condition.HasExpected
            ? found && condition.Expected.SequenceEqual(value)
            : version == (ulong)condition.Number;
    }
}
