using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <content>The state's part in backups and restores.</content>
public sealed partial class GroupState
{
    /// <summary>A snapshot in which the prepared writes of the given transactions are applied.</summary>
    internal static GroupStateSnapshot Settle(GroupStateSnapshot snapshot, TransactionId[] committed, FaultPoints faults)
    {
        if (committed.Length == 0 || faults.Has(FaultPoint.BackupDropsPreparedWrites)) return snapshot;
        GroupState copy = From(snapshot, faults);
        foreach (PreparedPart part in committed.SelectMany(copy.Transactions.Release)) copy.WriteRows(part);
        return copy.Snapshot();
    }

    private EntryEffects ApplyNote(ReadOnlySpan<byte> bytes, AnswerBatchWriter? answers)
    {
        Parse(bytes, out AnswerStatus status);
        answers?.Add(status);
        var reader = new ByteReader(bytes[1..]);
        return status == AnswerStatus.Ok && ReplicaNote.TryRead(ref reader, out ReplicaNote note)
            ? new EntryEffects(0, Note: note)
            : default;
    }

    private AnswerStatus RaiseVersions(in ParsedOperation raise)
    {
        if (!Descriptor.ContainsRange(raise.Key, raise.End)) return AnswerStatus.WrongRange;
        Raise(Level, (ulong)raise.Number);
        return AnswerStatus.Ok;
    }

    private AnswerStatus Load(in ParsedOperation load)
    {
        var rows = new ByteReader(load.Writes);
        while (EncodedRow.TryRead(ref rows, out EncodedRow row))
        {
            if (!Owns(row.Key) || Transactions.Locks.Blocks(row.Family, row.Key, isWrite: true))
                return AnswerStatus.WrongRange;
        }
        ulong floor = (ulong)load.Number;
        Raise(Level, floor);
        ulong taken = TakeVersion();
        rows = new ByteReader(load.Writes);
        while (EncodedRow.TryRead(ref rows, out EncodedRow row))
        {
            if (_families[(int)row.Family].TryGet(row.Key, out _, out RowMark stored) && stored.Version > floor)
                continue;
            long left = row.TimeToLiveMilliseconds;
            var mark = new RowMark((ulong)row.Version, left == 0 ? 0 : DeadlineAfter(GroupTimeMilliseconds, left));
            if (row.Version == 0) Delete(row.Family, row.Key, taken);
            else Put(row.Family, row.Key, row.Value, mark);
        }
        return AnswerStatus.Ok;
    }
}
