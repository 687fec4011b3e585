namespace Orleans.Raft.KeyValue;

/// <summary>The pauses between attempts. The first is <paramref name="First"/>, and each failure doubles it.</summary>
/// <param name="Max">The longest pause. It holds even if <paramref name="First"/> is longer.</param>
internal readonly record struct Backoff(TimeSpan First, TimeSpan Max)
{
    /// <param name="failures">How many attempts in a row have failed. Less than 1 counts as 1.</param>
    public TimeSpan After(int failures)
    {
        // A double cannot overflow, however many attempts have failed.
        double ticks = Math.ScaleB(First.Ticks, Math.Max(failures, 1) - 1);
        return ticks < Max.Ticks ? new TimeSpan((long)ticks) : Max;
    }
}
