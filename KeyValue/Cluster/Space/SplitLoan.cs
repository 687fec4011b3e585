namespace Orleans.Raft.KeyValue;

/// <summary>
/// The memory that a node's logs may borrow after a split. A new group's first checkpoint copies all its rows, and until then
/// neither it nor its parent can shorten its log. Without the loan, all writes would stop for a time that grows with the group.
/// </summary>
internal sealed class SplitLoan
{
    /// <summary>The rest of the free memory is for the batches in which the checkpoints then write these changes.</summary>
    private const int RoomPerLentByte = 3;

    /// <summary>The checkpoints that follow the copy need time too, so the loan is paid back slowly.</summary>
    private static readonly TimeSpan HalfLife = TimeSpan.FromSeconds(10);

    private (long Bytes, TimeSpan At) _peak;

    /// <param name="isCopying">Whether a replica's first checkpoint is still missing.</param>
    /// <param name="roomBytes">The node's share of the memory that is free.</param>
    public long BytesAt(TimeSpan now, bool isCopying, long logBytes, long roomBytes)
    {
        if (isCopying) _peak = (2 * logBytes, now);
        return Math.Min((long)(_peak.Bytes * Math.Pow(2, -(now - _peak.At) / HalfLife)), roomBytes / RoomPerLentByte);
    }
}
