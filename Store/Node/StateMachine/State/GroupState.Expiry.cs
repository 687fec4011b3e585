using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Rows with a deadline. They stay until an entry removes them, so all replicas remove them at the same log
/// index.</content>
internal sealed partial class GroupState
{
    /// <summary>A read waits instead of returning a row whose deadline passed at least this long ago.</summary>
    private const int LatestMilliseconds = 750;

    /// <summary>No row is due before this group time; <see cref="long.MaxValue"/> if none has a deadline.</summary>
    internal long NextDeadlineMilliseconds
    {
        get
        {
            long next = long.MaxValue;
            for (int i = 0; i < IRows.Families; i++) next = Math.Min(next, Rows.EarliestDeadline((ColumnFamily)i));
            return next;
        }
    }

    /// <summary>Whether the last Expire entry reached its row limit, so that more rows may be due.</summary>
    internal bool FoundMostDue { get; private set; }

    /// <summary>Sets <see cref="GroupTime.PresentMilliseconds"/> for the reads that follow.</summary>
    internal void NotePresent(long milliseconds) => _time.PresentMilliseconds = milliseconds;

    /// <summary>Whether any row is due at the given time and can be removed; true if only the disk can tell.</summary>
    internal bool HasRemovable(long timeMilliseconds)
    {
        if (NextDeadlineMilliseconds > timeMilliseconds) return false;
        for (int i = 0; i < IRows.Families; i++)
        {
            // The entry that the leader then proposes reads the disk outside the turn, and may remove nothing.
            if (Rows.OnDisk?.KnowsDue((ColumnFamily)i, timeMilliseconds, WithLocked(1)) == false) return true;
            if (FindRemovable((ColumnFamily)i, timeMilliseconds, 1).Count > 0) return true;
        }
        return false;
    }

    /// <summary>
    /// Whether a read would return a row that expired long ago. That can happen after a change of leader, when very
    /// many rows expire at once, or while the row is locked.
    /// </summary>
    private bool WouldServeOverdue(in ReadBatchReader read)
    {
        if (!MayBeOverdue(read.Family) || Faults.Has(FaultPoint.OverdueRowServed)) return false;
        long timeMilliseconds = _time.PresentMilliseconds - LatestMilliseconds;
        if (!read.IsScan) return IsDue(read.Family, read.Key, timeMilliseconds);
        using IRowCursor cursor = Rows.Cursor(read.Family);
        int rows = read.Limit == 0 ? int.MaxValue : read.Limit;
        long bytes = Limits.ScanPageBytes;
        bool found = cursor.Seek(in read);
        for (; found && rows > 0 && bytes > 0; rows--)
        {
            if (IsDue(cursor.Header, timeMilliseconds)) return true;
            bytes -= cursor.Key.Length + cursor.Value.Length;
            found = cursor.Move(in read);
        }
        return false;
    }

    private bool MayBeOverdue(ColumnFamily family) =>
        Rows.EarliestDeadline(family) <= _time.PresentMilliseconds - LatestMilliseconds;

    private bool IsDue(ColumnFamily family, ReadOnlySpan<byte> key, long timeMilliseconds) =>
        Rows.EarliestDeadline(family) <= timeMilliseconds
        && Rows.FindSummary(family, key) is { } row && IsDue(row.Header, timeMilliseconds);

    private static bool IsDue(RowHeader header, long timeMilliseconds) =>
        header.DeadlineMilliseconds > 0 && header.DeadlineMilliseconds <= timeMilliseconds;

    private static long DeadlineAfter(long startMilliseconds, long milliseconds) =>
        Math.Max(1, Math.Min(startMilliseconds, long.MaxValue - 1 - milliseconds) + milliseconds);

    /// <summary>A row's remaining time to live, encoded for <see cref="FoundVersion.Detail"/>.</summary>
    private long DetailOf(RowHeader header) =>
        header.DeadlineMilliseconds == 0 ? 0 : 1 + _time.Until(header.DeadlineMilliseconds);

    /// <summary>
    /// Finds expired keys. Locked rows are skipped, because a transaction's condition on a row
    /// must stay true until the transaction is finished.
    /// </summary>
    private List<byte[]> FindRemovable(ColumnFamily family, long timeMilliseconds, int most)
    {
        KeyLocks locks = Transactions.Locks;
        List<byte[]> due = [];
        Rows.FindDue(family, timeMilliseconds, WithLocked(most), due);
        if (!Faults.Has(FaultPoint.LockedRowExpires)) due.RemoveAll(key => locks.Blocks(family, key, isWrite: true));
        if (due.Count > most) due.RemoveRange(most, due.Count - most);
        return due;
    }

    /// <summary>How many due rows must be found to get this many that are not locked.</summary>
    private int WithLocked(int rows) => (int)Math.Min(int.MaxValue, (long)rows + Transactions.Locks.Count);

    private void Expire(in ParsedOperation expire)
    {
        AdvanceTime(expire.Milliseconds);
        int most = expire.MaxRows;
        ulong version = 0;
        for (int i = 0; i < IRows.Families && most > 0; i++)
        {
            List<byte[]> due = FindRemovable((ColumnFamily)i, expire.Milliseconds, most);
            most -= due.Count;
            foreach (byte[] key in due)
            {
                if (version == 0) version = TakeVersion();
                Delete((ColumnFamily)i, key, version);
            }
        }
        FoundMostDue = most == 0;
    }
}
