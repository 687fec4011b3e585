namespace Orleans.Raft.Node;

/// <summary>An amount of memory that was needed at one time, and counts for less as time passes.</summary>
internal readonly record struct FadingPeak(long Bytes, TimeSpan At)
{
    /// <summary>
    /// A checkpoint of a few hundred megabytes needs some seconds to free that memory. The peak must fade
    /// nevertheless, or writes that keep outrunning the checkpoints would never be slowed.
    /// </summary>
    private static readonly TimeSpan HalfLife = TimeSpan.FromSeconds(10);

    public long RemainingBytesAt(TimeSpan now) => (long)(Bytes * Math.Pow(2, -(now - At) / HalfLife));
}
