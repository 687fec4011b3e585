using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <content>Applies each operation to the keys. Everything is checked before anything is changed.</content>
public sealed partial class GroupState
{
    private Outcome Write(ReadOnlySpan<byte> bytes)
    {
        ParsedOperation operation = Parse(bytes, out AnswerStatus status);
        if (status != AnswerStatus.Ok) return status;
        if (IsSealed && RefusesSealed(in operation)) return AnswerStatus.Frozen;
        if (operation.HasPatch) return WritePatched(in operation, bytes);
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
                return FindEnqueueRefusal(in operation) is { } noPlace ? noPlace : Enqueue(in operation);
            case >= OperationKind.Prepare:
                return ApplyStep(in operation, bytes);
        }
        if (FindWriteRefusal(in operation) is { } refusal) return refusal;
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

    private AnswerStatus? FindWriteRefusal(in ParsedOperation write)
    {
        if (!Owns(write.Key)) return AnswerStatus.WrongRange;
        bool isLocked = Transactions.Locks.Blocks(write.Family, write.Key, isWrite: true);
        return isLocked && !Faults.Has(FaultPoint.WritePassesLock) ? LockedAnswer.Status : null;
    }

    /// <summary>Sets a key to the operation's value, or removes it if the operation has none.</summary>
    private void Store(in ParsedOperation operation, RowHeader header)
    {
        if (operation.HasValue) Put(operation.Family, operation.Key, operation.Value, header);
        else Delete(operation.Family, operation.Key, header.Version);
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

    private AnswerStatus? FindEnqueueRefusal(in ParsedOperation operation)
    {
        if (!Owns(operation.Key)) return AnswerStatus.WrongRange;
        // Only a split at a key that no row of the queue had can come between these two keys.
        return Owns(QueueKeys.Of(operation.Key[..^QueueKeys.Digits], (long)_lastVersion + 1)) ? null : AnswerStatus.Malformed;
    }

    /// <summary>
    /// Versions rise across splits and merges, and the row is visible at once. So no row of the queue can appear later
    /// with a lower key.
    /// </summary>
    private Outcome Enqueue(in ParsedOperation operation)
    {
        ReadOnlySpan<byte> prefix = operation.Key[..^QueueKeys.Digits];
        ulong version = TakeVersion();
        byte[] key = QueueKeys.Of(prefix, (long)version);
        // Another kind of write may have taken the key.
        while (Rows.TryGet(operation.Family, key, out _, out _)
            || Transactions.Locks.Blocks(operation.Family, key, isWrite: true))
            key = QueueKeys.Of(prefix, (long)(version = TakeVersion()));
        Rows.Add(operation.Family, key, operation.Value, new RowHeader(version));
        _changes?.AddPut(operation.Family, key, operation.Value, version, version);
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
        ParsedOperation write = default;
        var check = new ByteReader(batch.Writes);
        for (long i = 0; i < batch.Number; i++)
        {
            ParsedOperation.TryReadWrite(ref check, Limits, ref write);
            if (FindWriteRefusal(in write) is { } refusal) return refusal;
        }
        var header = new RowHeader(TakeVersion());
        var writes = new ByteReader(batch.Writes);
        for (long i = 0; i < batch.Number; i++)
        {
            ParsedOperation.TryReadWrite(ref writes, Limits, ref write);
            Store(in write, header);
        }
        return AnswerStatus.Ok;
    }
}
