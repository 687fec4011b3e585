namespace Orleans.Raft.KeyValue;

/// <summary>
/// The free memory that a node's logs borrow while rows on disk are copied, which takes longer the larger the group is. After a
/// split, neither group can shorten its log until the new one has copied its rows. A leader keeps its log while it sends a
/// snapshot, and the follower then gets all of it at once. Without the loan, writes would stop, or a busy group could never be sent.
/// </summary>
internal sealed class CopyLoan
{
    /// <summary>The rest of the free memory is for the batches in which the checkpoints then write these changes.</summary>
    private const int RoomPerLentByte = 3;

    /// <summary>The entries and checkpoints that follow a copy need time too, so the loan lasts longer, and is paid back slowly.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(30), HalfLife = TimeSpan.FromSeconds(10);

    private TimeSpan _graceEnd = TimeSpan.MinValue;
    private long _copiedBytes;
    private (long Bytes, TimeSpan At) _peak;

    /// <summary>What the free memory allows.</summary>
    public long MaxBytes { get; private set; }

    /// <summary>By how much the logs may exceed their limit now.</summary>
    public long Bytes { get; private set; }

    /// <param name="copiedBytes">The size of what is being copied. The loan is at most twice that.</param>
    /// <param name="roomBytes">The node's share of the memory that is free.</param>
    public void Update(TimeSpan now, long copiedBytes, long logBytes, long roomBytes)
    {
        _copiedBytes = Math.Max(copiedBytes, now < _graceEnd ? _copiedBytes : 0);
        // Smaller copies do not prolong the loan of a large one.
        if (copiedBytes > _copiedBytes / 2) _graceEnd = now + Grace;
        if (now < _graceEnd) _peak = (2 * Math.Min(logBytes, _copiedBytes), now);
        MaxBytes = Math.Max(0, roomBytes / RoomPerLentByte);
        Bytes = Math.Min((long)(_peak.Bytes * Math.Pow(2, -(now - _peak.At) / HalfLife)), MaxBytes);
    }
}
