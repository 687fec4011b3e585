namespace Orleans.Raft.Node;

/// <summary>
/// The free memory that a node's logs borrow while rows on disk are copied, which takes longer the larger the group is. After a
/// split, neither group can shorten its log until the new one has copied its rows. A leader keeps its log while it sends a
/// snapshot, and the follower then gets all of it at once. Without the loan, writes would stop, or a busy group could never be sent.
/// </summary>
internal sealed class CopyLoan
{
    /// <summary>The rest of the free memory is for the batches in which the checkpoints then write these changes.</summary>
    private const int RoomPerLentByte = 3;

    /// <summary>How long a follower may take for the entries that follow its snapshot.</summary>
    private static readonly TimeSpan CatchUpTime = TimeSpan.FromSeconds(30);

    private (long Bytes, TimeSpan At) _arrived;

    /// <summary>The loan outlasts a copy, because the checkpoints after it need time too.</summary>
    private FadingPeak _peak;

    /// <summary>What the free memory allows.</summary>
    public long MaxBytes { get; private set; }

    /// <summary>By how much the logs may exceed their limit now.</summary>
    public long Bytes { get; private set; }

    /// <summary>Notes the size of the snapshots that the node is receiving.</summary>
    public void NoteArrived(long bytes, TimeSpan now)
    {
        if (bytes > _arrived.Bytes / 2 || now - _arrived.At > CatchUpTime) _arrived = (bytes, now);
    }

    /// <param name="copiedBytes">The size of the groups that are split off or sent. The loan is at most twice what is copied.</param>
    /// <param name="isWithinLimit">Whether the logs need no loan now.</param>
    /// <param name="roomBytes">The node's share of the memory that is free.</param>
    public void Update(TimeSpan now, long copiedBytes, long logBytes, bool isWithinLimit, long roomBytes)
    {
        copiedBytes += _arrived.Bytes;
        long wanted = 2 * Math.Min(logBytes, copiedBytes);
        long left = isWithinLimit ? 0 : _peak.RemainingBytesAt(now);
        if (wanted >= left) _peak = new(wanted, now);
        MaxBytes = Math.Max(0, roomBytes / RoomPerLentByte);
        Bytes = Math.Min(Math.Max(wanted, left), MaxBytes);
    }
}
