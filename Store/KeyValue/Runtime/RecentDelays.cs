namespace Orleans.Raft.KeyValue;

/// <summary>
/// Remembers the longest recent delay, and says by how much a timeout must grow so that such delays pass for slowness
/// and not for a failure. Thread-safe.
/// </summary>
/// <param name="harmless">The longest delay that the usual timeout is good for.</param>
/// <param name="most">The highest factor.</param>
internal sealed class RecentDelays(TimeSpan harmless, double most)
{
    /// <summary>Every so often, a delay counts half as much. So one pause is soon forgotten.</summary>
    private static readonly TimeSpan HalfLife = TimeSpan.FromSeconds(4);

    // Null while no delay counts. Of two threads that note delays at once, either may win.
    private Peak? _peak;

    public void Note(TimeSpan delay, TimeSpan now)
    {
        if (delay <= harmless) return;
        double factor = Math.Min(delay / harmless, most);
        if (factor > FactorAt(now)) _peak = new Peak(factor, now);
    }

    /// <summary>From 1 to the highest factor.</summary>
    public double FactorAt(TimeSpan now)
    {
        if (Volatile.Read(ref _peak) is not { } peak) return 1;
        double factor = peak.Factor * Math.Pow(2, -Math.Max(0, (now - peak.At) / HalfLife));
        if (factor <= 1) Interlocked.CompareExchange(ref _peak, null, peak);
        return Math.Max(1, factor);
    }

    private sealed record Peak(double Factor, TimeSpan At);
}
