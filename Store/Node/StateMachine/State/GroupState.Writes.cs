using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Applies each operation to the keys. Everything is checked before anything is changed.</content>
internal sealed partial class GroupState
{
    /// <param name="answerRoomBytes">How many more bytes of answers the session can keep.</param>
    private Outcome Write(ReadOnlySpan<byte> bytes, long answerRoomBytes = 0)
    {
        ParsedOperation operation = Parse(bytes, out AnswerStatus status);
        if (status != AnswerStatus.Ok) return status;
        if (operation.Kind == OperationKind.Yield) return LockedAnswer.Status;
        if (IsSealed && RefusesSealed(in operation)) return AnswerStatus.Frozen;
        if (operation.HasPatch) return WritePatched(in operation, bytes);
        if (operation.DerivedCount > 0) return WriteDerived(in operation, bytes, answerRoomBytes);
        switch (operation.Kind)
        {
            case OperationKind.Batch:
                return WriteBatch(in operation);
            case OperationKind.Transaction:
                return Transact(in operation);
            case var kind when Operation.IsUnsessioned(kind):
                return AnswerStatus.Malformed;
            case OperationKind.Load or OperationKind.LoadUnlessEnded:
                return Load(in operation);
            case OperationKind.RaiseVersions:
                return RaiseVersions(in operation);
            case OperationKind.DeleteRange:
                return DeleteRange(in operation);
            case OperationKind.Enqueue:
                return FindEnqueueRefusal(operation.Family, operation.Key) ?? Enqueue(operation.Family, operation.Key, operation.Value);
            case >= OperationKind.Prepare:
                return ApplyStep(in operation, bytes);
        }
        if (FindWriteRefusal(operation.Family, operation.Key) is { } refusal) return refusal;
        switch (operation.Kind)
        {
            case OperationKind.Append:
                return Append(in operation);
            case OperationKind.CompareAndSet:
                return CompareAndSet(in operation);
            default:
                Store(in operation, new RowHeader(TakeVersion()));
                return AnswerStatus.Ok;
        }
    }

    private bool Owns(ReadOnlySpan<byte> key) =>
        Descriptor.Contains(key) || Faults.Has(FaultPoint.RangeCheckedWhenProposed);

    private AnswerStatus? FindWriteRefusal(ColumnFamily family, ReadOnlySpan<byte> key)
    {
        if (!Owns(key)) return AnswerStatus.WrongRange;
        bool isLocked = Transactions.Locks.Blocks(family, key, isWrite: true);
        return isLocked && !Faults.Has(FaultPoint.WritePassesLock) ? LockedAnswer.Status : null;
    }

    /// <summary>Sets a key to the operation's value, or removes it if the operation has none.</summary>
    private void Store(in ParsedOperation operation, RowHeader header)
    {
        if (operation.HasValue) Put(operation.Family, operation.Key, operation.Value, header);
        else Delete(operation.Family, operation.Key, header.Version);
    }

    private void Store(in ParsedWrite write, RowHeader header)
    {
        if (write.HasValue) Put(write.Family, write.Key, write.Value, header);
        else Delete(write.Family, write.Key, header.Version);
    }

    private void Put(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header)
    {
        Rows.Set(family, key, value, header);
        _changes?.AddPut(family, key, value, _lastVersion, header.Version);
    }

    private void Delete(ColumnFamily family, ReadOnlySpan<byte> key, ulong version)
    {
        if (Rows.Remove(family, key)) _changes?.AddDelete(family, key, _lastVersion, version);
    }

    private AnswerStatus Append(in ParsedOperation operation)
    {
        Rows.TryGet(operation.Family, operation.Key, out ReadOnlySpan<byte> present, out _);
        if (present.Length + (long)operation.Value.Length > Limits.MaxValueBytes) return AnswerStatus.ValueTooLarge;
        byte[] appended = new byte[present.Length + operation.Value.Length];
        present.CopyTo(appended);
        operation.Value.CopyTo(appended.AsSpan(present.Length));
        Put(operation.Family, operation.Key, appended, new RowHeader(TakeVersion()));
        return AnswerStatus.Ok;
    }

    private AnswerStatus? FindEnqueueRefusal(ColumnFamily family, ReadOnlySpan<byte> lastKey)
    {
        if (!Owns(lastKey)) return AnswerStatus.WrongRange;
        byte[] next = QueueKeys.Of(lastKey[..^QueueKeys.Digits], (long)_lastVersion + 1);
        // Only a split at a key that no row of the queue had can come between these two keys.
        if (!Owns(next)) return AnswerStatus.Malformed;
        return Transactions.Locks.Ranges.FirstLocked(family, next, lastKey) is null ? null : LockedAnswer.Status;
    }

    /// <summary>
    /// Versions rise across splits and merges, and the row is visible at once. So no row of the queue can appear later
    /// with a lower key.
    /// </summary>
    private Outcome Enqueue(ColumnFamily family, ReadOnlySpan<byte> lastKey, ReadOnlySpan<byte> value)
    {
        ReadOnlySpan<byte> prefix = lastKey[..^QueueKeys.Digits];
        ulong version = TakeVersion();
        byte[] key = QueueKeys.Of(prefix, (long)version);
        // Another kind of write may have taken the key.
        while (Rows.FindSummary(family, key) is not null || Transactions.Locks.Blocks(family, key, isWrite: true))
            key = QueueKeys.Of(prefix, (long)(version = TakeVersion()));
        Rows.Add(family, key, value, new RowHeader(version));
        _changes?.AddPut(family, key, value, version, version);
        return new Outcome(AnswerStatus.Committed, Version: new((long)version));
    }

    private Outcome CompareAndSet(in ParsedOperation operation)
    {
        bool found = Rows.TryGet(operation.Family, operation.Key, out ReadOnlySpan<byte> present, out _);
        bool asExpected = found == operation.HasExpected && (!found || operation.Expected.SequenceEqual(present));
        if (!asExpected) return new Outcome(AnswerStatus.Mismatch, found ? present.ToArray() : null);
        Store(in operation, new RowHeader(TakeVersion()));
        return AnswerStatus.Ok;
    }

    private AnswerStatus WriteBatch(in ParsedOperation batch)
    {
        foreach (ParsedWrite write in batch.Writes)
            if (FindWriteRefusal(write.Family, write.Key) is { } refusal) return refusal;
        var header = new RowHeader(TakeVersion());
        foreach (ParsedWrite write in batch.Writes) Store(in write, header);
        return AnswerStatus.Ok;
    }
}
