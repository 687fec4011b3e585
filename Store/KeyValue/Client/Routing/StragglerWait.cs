using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// How long the first reply to calls that left together waits for the others: twice its own round trip, within bounds.
/// Rounds, bundles and witnessed reads all wait like this, and then go on without the replies that are missing.
/// </summary>
internal static class StragglerWait
{
    /// <summary>The usual lower bound. Replies differ by this much even on one machine.</summary>
    public static TimeSpan Least => TimeSpan.FromMilliseconds(4);

    /// <summary>The upper bound. Without it, a slow first reply would be held back for twice as long again.</summary>
    public static TimeSpan Most => TimeSpan.FromMilliseconds(50);

    /// <summary>Twice the round trip, between <see cref="Least"/> and <see cref="Most"/>.</summary>
    public static TimeSpan After(TimeSpan roundTrip) => After(roundTrip, Least, Most);

    /// <summary>Waits until the replies are there or the time is over. Never throws, even if a reply fails.</summary>
    public static ConfiguredTaskAwaitable WaitAsync(Task replies, TimeSpan atMost, TimeProvider time) =>
        replies.WaitAsync(RoundUp(atMost), time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    /// <summary>Twice the round trip, between narrower bounds.</summary>
    internal static TimeSpan After(TimeSpan roundTrip, TimeSpan least, TimeSpan most) =>
        RoundUp(new TimeSpan(Math.Clamp(2 * roundTrip.Ticks, least.Ticks, Math.Min(most.Ticks, Most.Ticks))));

    // Timers count whole milliseconds, so a shorter wait would end at once.
    private static TimeSpan RoundUp(TimeSpan wait) =>
        TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling(wait.TotalMilliseconds)));
}
