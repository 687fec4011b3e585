namespace Orleans.Raft.Node;

/// <summary>Watches how many cores this process uses. Thread-safe.</summary>
internal static class ProcessCores
{
    private const double LeastIdle = 1.5;

    private static readonly Lock s_lock = new();
    private static (long At, TimeSpan Used) s_last;
    private static double s_used;

    /// <summary>
    /// Asked while a group's turns take most of the time. If the process does not even get one core then, other
    /// processes have the rest.
    /// </summary>
    public static bool AreSomeIdle() => CountUsed() is >= 1 and var used && Environment.ProcessorCount - used >= LeastIdle;

    public static bool AreAllInUse() => CountUsed() >= 0.8 * Environment.ProcessorCount;

    private static double CountUsed()
    {
        lock (s_lock)
        {
            if (StoreClock.Instance.GetElapsedTime(s_last.At) is { TotalSeconds: >= 1 } passed)
            {
                TimeSpan used = Environment.CpuUsage.TotalTime;
                (s_used, s_last) = ((used - s_last.Used) / passed, (StoreClock.Instance.GetTimestamp(), used));
            }
            return s_used;
        }
    }
}
