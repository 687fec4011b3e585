using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Removing and counting the rows of a range.</content>
internal sealed partial class GroupState
{
    private Outcome DeleteRange(in ParsedOperation delete)
    {
        if (FindRangeRefusal(in delete) is { } refusal)
        {
            Transactions.HasRefused = true;
            return refusal;
        }
        KeyRange range = RowsToDelete(in delete);
        List<byte[]> listed = [];
        long count = Rows.RemoveRange(delete.Family, range, delete.MaxRows, listed);
        if (count > 0)
        {
            ulong version = TakeVersion();
            foreach (byte[] key in listed) _changes?.AddDelete(delete.Family, key, version, version);
            if (listed.Count == 0) _changes?.Cleared.Add(new KeyRange(delete.Key.ToArray(), delete.End.ToArray()));
            if (listed.Count == 0 && delete.Family == ColumnFamily.Default
                && !Faults.Has(FaultPoint.RangeDeleteHiddenFromWatchers))
                _changes?.Unlisted = (delete.Key.ToArray(), delete.End.ToArray(), (long)version);
        }
        return new Outcome(AnswerStatus.Counted, Version: new(count));
    }

    /// <summary>
    /// Why a range cannot be deleted; null if it can. A refusal that holds before an entry holds for all its commands,
    /// so the rows of a refused range need not be fetched.
    /// </summary>
    private Outcome? FindRangeRefusal(in ParsedOperation delete)
    {
        if (!Descriptor.ContainsRange(delete.Key, delete.End)) return AnswerStatus.WrongRange;
        if (FirstLockedIn(in delete) is not { } locked) return null;
        return NamesLockedKeys
            ? new Outcome(AnswerStatus.Mismatch, locked[..Math.Min(locked.Length, Limits.MaxValueBytes)])
            : new Outcome(AnswerStatus.Mismatch);
    }

    /// <summary>
    /// Whether a range delete is told the first locked key. Only entries below the level of the line are answered in
    /// that way. Without a key, the client sends the same delete again, and so keeps its place in the line.
    /// </summary>
    internal bool NamesLockedKeys => Level.Number < FeatureLevel.LockLine;

    internal byte[]? FirstLockedIn(in ParsedOperation delete) => Faults.Has(FaultPoint.RangeDeletePassesLock)
        ? null
        : Transactions.Locks.FirstLocked(delete.Family, delete.Key, delete.End)?.ToArray();

    /// <summary>Names a range that covers the group as "all", so that rows on disk need not be counted.</summary>
    internal KeyRange RowsToDelete(in ParsedOperation delete) =>
        IsWholeGroup(delete.Key, delete.End) ? KeyRange.All : new KeyRange(delete.Key.ToArray(), delete.End.ToArray());

    private bool IsWholeGroup(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
        start.SequenceEqual(Descriptor.Start) && end.SequenceEqual(Descriptor.End);

    /// <summary>Prepares a range delete, unless it will change nothing.</summary>
    private void FetchRange(in CommandBatchReader command, IRowFetch fetch)
    {
        ParsedOperation delete = ParsedOperation.Parse(command.Operation, Limits, out AnswerStatus status);
        bool isNew = _sessions.Find(command.Session) is { } session && command.Sequence >= session.First
            && !session.TryGetKept(command.Sequence, out _);
        if (status == AnswerStatus.Ok && isNew && !IsFrozen && FindRangeRefusal(in delete) is null)
            fetch.AddRemoval(delete.Family, RowsToDelete(in delete), delete.MaxRows);
    }

    /// <summary>Whether the group's totals answer a count, without a look at any row.</summary>
    private bool IsAnsweredByTotals(in ReadBatchReader read) =>
        read is { IsCount: true, Limit: 0 } && IsWholeGroup(read.Start, read.End);

    /// <summary>
    /// Answers a scan without values, or a count. It reads about as much as an ordinary page, to keep the turn short.
    /// </summary>
    /// <param name="found">Whether the cursor is on the first row of the scan.</param>
    /// <returns>The bytes that were read.</returns>
    private long ScanKeys(in ReadBatchReader scan, IRowCursor cursor, bool found, byte[]? locked, AnswerBatchWriter answers)
    {
        int maxRows = scan.Limit == 0 ? int.MaxValue : scan.Limit, maxBytes = PageBytesOf(in scan);
        long rows = 0, bytes = 0;
        if (!scan.IsCount) answers.BeginPage();
        for (; found && rows < maxRows && bytes < maxBytes && !cursor.HasReached(in scan, locked); rows++)
        {
            if (!scan.IsCount && !answers.TryAddRow(cursor.Key.Span, [], maxBytes)) break;
            bytes += cursor.Key.Length + cursor.ValueBytes;
            found = cursor.Move(in scan);
        }
        if (!scan.IsCount) answers.EndPage(more: found || locked is not null);
        else answers.AddCounted(rows, found && !cursor.HasReached(in scan, locked) ? cursor.Key.Span : locked);
        return bytes;
    }
}
