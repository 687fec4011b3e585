using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>The pauses between attempts.</summary>
internal static class BackupPace
{
    /// <summary>The pause after a failure. It doubles with each further one, up to the usual period.</summary>
    private static readonly TimeSpan FirstRetry = TimeSpan.FromMinutes(1);

    private const int MostDoublings = 19;

    /// <param name="failures">How many attempts in a row have failed.</param>
    public static TimeSpan PauseAfter(int failures, TimeSpan every) =>
        failures is > 0 and <= MostDoublings ? new Backoff(FirstRetry, every).After(failures) : every;

    /// <summary>The sum of the pauses after so many failures. It measures their time without any clock.</summary>
    public static TimeSpan Waited(int failures, TimeSpan every) =>
        Enumerable.Range(1, Math.Clamp(failures, 0, MostDoublings)).Aggregate(
            every * Math.Max(0, failures - MostDoublings), (sum, failure) => sum + PauseAfter(failure, every));
}
