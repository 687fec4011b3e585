using System.Runtime.CompilerServices;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>The state's part in backups and restores.</content>
internal sealed partial class GroupState
{
    /// <summary>
    /// The bytes written by restores since this counter was last reset. Not part of the replicated state.
    /// </summary>
    internal long LoadedBytes { get => _written.Loaded; set => _written.Loaded = value; }

    /// <summary>
    /// A new snapshot in which the prepared writes of the given transactions are applied; null if there are none.
    /// </summary>
    internal static GroupStateSnapshot? Settle(
        GroupStateSnapshot snapshot, TransactionId[] committed, FaultPoints faults)
    {
        if (committed.Length == 0 || faults.Has(FaultPoint.BackupDropsPreparedWrites)) return null;
        using GroupState copy = From(snapshot, faults);
        foreach (PreparedPart part in committed.SelectMany(copy.Transactions.Release)) copy.WriteRows(part);
        return copy.Snapshot();
    }

    private EntryEffects ApplyNote(ReadOnlySpan<byte> bytes, AnswerBatchWriter? answers)
    {
        Parse(bytes, out AnswerStatus status);
        answers?.Add(status);
        var reader = new ByteReader(bytes[1..]);
        if (status != AnswerStatus.Ok || !ReplicaNote.TryRead(ref reader, out ReplicaNote note)) return default;
        if (note.Kind == NoteKind.Seal) Seal();
        return new EntryEffects(0, Note: note);
    }

    private AnswerStatus RaiseVersions(in ParsedOperation raise)
    {
        if (!Descriptor.ContainsRange(raise.Key, raise.End)) return AnswerStatus.WrongRange;
        Raise(Level, (ulong)raise.BaseVersion);
        _changes?.BeginsRestore = true;
        return AnswerStatus.Ok;
    }

    /// <returns>Mismatch if some rows were left out because they have been written since the restore began.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // Too few calls to be optimised otherwise.
    private AnswerStatus Load(in ParsedOperation load)
    {
        if (load.Kind == OperationKind.LoadUnlessEnded && HasRestoreEnded(load.BaseVersion)) return AnswerStatus.Mismatch;
        var rows = new ByteReader(load.EncodedWrites);
        // Find the lowest and highest key. The parser has set load.Key to the key of the first row.
        ReadOnlySpan<byte> lowest = load.Key, highest = load.Key;
        while (EncodedRow.TryRead(ref rows, out EncodedRow row))
        {
            if (row.Key.SequenceCompareTo(highest) > 0) highest = row.Key;
            else if (row.Key.SequenceCompareTo(lowest) < 0) lowest = row.Key;
            if (Transactions.Locks.Blocks(row.Family, row.Key, isWrite: true)) return LockedAnswer.Status;
        }
        if (!Owns(lowest) || !Owns(highest)) return AnswerStatus.WrongRange;
        // Usually all these keys sort after the last stored key, so there are no existing rows to look up.
        bool areNew = lowest.SequenceCompareTo(FindLastKey()) > 0;
        LoadedBytes += load.EncodedWrites.Length;
        _changes?.AreRestored = true;
        ulong baseVersion = (ulong)load.BaseVersion;
        Raise(Level, baseVersion);
        ulong taken = TakeVersion();
        AnswerStatus status = AnswerStatus.Ok;
        rows = new ByteReader(load.EncodedWrites);
        while (EncodedRow.TryRead(ref rows, out EncodedRow row))
        {
            if (!areNew && Rows.FindSummary(row.Family, row.Key)?.Header.Version > baseVersion)
            {
                status = AnswerStatus.Mismatch;
                continue;
            }
            RowHeader header = RestoredHeader(row.Version, row.TimeToLiveMilliseconds, GroupTimeMilliseconds);
            if (row.Version == 0) Delete(row.Family, row.Key, taken);
            else Put(row.Family, row.Key, row.Value, header);
        }
        return status;
    }

    private byte[] FindLastKey()
    {
        byte[] last = [];
        for (int i = 0; i < IRows.Families; i++)
        {
            using IRowCursor cursor = Rows.Cursor((ColumnFamily)i);
            if (cursor.SeekBefore([]) && cursor.Key.Span.SequenceCompareTo(last) > 0) last = cursor.Key.ToArray();
        }
        return last;
    }
}
