namespace Orleans.Raft.Backups;

internal static class Periods
{
    /// <param name="last">The timestamp of the work's last run; null if it has never run.</param>
    public static bool IsDue(this TimeProvider time, long? last, TimeSpan period) =>
        last is null || time.GetElapsedTime(last.Value) >= period;
}
