namespace Orleans.Raft.Backups;

/// <summary>Makes long work rest for as long as it works, to leave the store its processors and disks.</summary>
internal sealed class WorkPace(TimeProvider time, CancellationToken token)
{
    // Shorter rests would raise the callers' latency by much more than they would speed up a backup.
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LongestRest = TimeSpan.FromMilliseconds(50);

    private long _worksSince = time.GetTimestamp();

    /// <summary>Call it after each small piece of the work.</summary>
    public async ValueTask RestIfDueAsync()
    {
        if (time.GetElapsedTime(_worksSince) is var worked && worked < Slice) return;
        await Task.Delay(worked < LongestRest ? worked : LongestRest, time, token);
        _worksSince = time.GetTimestamp();
    }
}
