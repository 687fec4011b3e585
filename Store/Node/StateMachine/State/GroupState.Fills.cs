using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Taking the rows that a replica has built from a backup.</content>
internal sealed partial class GroupState
{
    /// <summary>The rows as they are after the next entry, if that is a fill. The state owns them.</summary>
    internal IRows? FilledRows { get; set; }

    /// <summary>Why a fill would change nothing now; null if it takes effect.</summary>
    internal AnswerStatus? FindRefusal(RowFill fill)
    {
        if (Level.Number < FeatureLevel.Bulk) return AnswerStatus.Malformed;
        if (IsFrozen || IsSealed) return AnswerStatus.Frozen;
        if (!Descriptor.ContainsRange(fill.Range.Start.Span, fill.Range.End.Span)) return AnswerStatus.WrongRange;
        if (HasRestoreEnded(fill.BaseVersion)) return AnswerStatus.Mismatch;
        for (int i = 0; i < IRows.Families; i++)
        {
            if (Transactions.Locks.FirstLocked((ColumnFamily)i, fill.Range.Start.Span, fill.Range.End.Span) is not null)
                return AnswerStatus.Busy;
        }
        return null;
    }

    /// <summary>The header that a backup's row gets if it is restored at a given group time.</summary>
    internal static RowHeader RestoredHeader(long version, long timeToLiveMilliseconds, long timeMilliseconds) =>
        new((ulong)version, timeToLiveMilliseconds == 0 ? 0 : DeadlineAfter(timeMilliseconds, timeToLiveMilliseconds));

    /// <summary>A silo that stalled during a restore must not bring back rows that were deleted after another finished it.
    /// </summary>
    private bool HasRestoreEnded(long baseVersion) =>
        LastVersion >= baseVersion + Operation.RestoreVersions && !Faults.Has(FaultPoint.LoadAfterRestore);

    private EntryEffects ApplyFill(ReadOnlySpan<byte> bytes, AnswerBatchWriter? answers)
    {
        RowFill? fill = RowFill.Decode(bytes);
        AnswerStatus? refusal = fill is null ? AnswerStatus.Malformed : FindRefusal(fill);
        if (fill is null || refusal is not null)
        {
            Answer(refusal!.Value, answers, answersStart: 0);
            return new EntryEffects(1);
        }
        Invariant.Require(FilledRows is not null, $"{Descriptor.Group}: cannot apply a fill whose rows were not built");
        ReplaceRows(FilledRows);
        FilledRows = null;
        Raise(Level, (ulong)fill.BaseVersion);
        TakeVersion();
        // The rows are not listed, so watchers and backups begin again.
        _changes?.AreRestored = true;
        _changes?.BeginsRestore = true;
        answers?.Add(AnswerStatus.Ok);
        return new EntryEffects(1) { Fill = fill };
    }
}
