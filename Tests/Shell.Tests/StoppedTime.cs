namespace Orleans.Raft.Shell.Tests;

/// <summary>A clock that stands still. Timers up to a given length fire at once, and longer ones never.</summary>
internal sealed class StoppedTime(TimeSpan skipped = default) : TimeProvider
{
    public override DateTimeOffset GetUtcNow() => new(2040, 1, 2, 3, 4, 5, TimeSpan.Zero);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        System.CreateTimer(callback, state, dueTime <= skipped ? TimeSpan.Zero : Timeout.InfiniteTimeSpan, period);
}
