using Orleans.Raft.Node;

namespace Orleans.Raft.Grains;

/// <summary>
/// The moments at which a node and its replicas are ticked. Waking a thread costs more than a tick, so their timers
/// are due together. Each node counts from its own start, so that followers on two nodes do not campaign at once.
/// </summary>
/// <param name="readMilliseconds">Reads the clock of timers, <see cref="Environment.TickCount64"/>.</param>
internal sealed class TickGrid(TimeSpan period, Func<long> readMilliseconds)
{
    private readonly long _period = Math.Max(1, (long)period.TotalMilliseconds);
    private readonly long _start = readMilliseconds();

    public TimeSpan UntilNext() => UntilMultipleOf(_period);

    /// <summary>For timers that skip ticks, but are due at least once in <paramref name="interval"/>.</summary>
    public TimeSpan UntilNext(TimeSpan interval) =>
        UntilMultipleOf(Math.Max(1, (long)interval.TotalMilliseconds / _period) * _period);

    /// <summary>For timers that skip all ticks within <paramref name="pause"/>.</summary>
    public TimeSpan UntilFirstAfter(TimeSpan pause) => UntilMultipleOf(_period, (long)pause.TotalMilliseconds);

    /// <summary>For a node's timer. A tick that came just before the end of a rest would find nothing due.</summary>
    public TimeSpan UntilEndOf(TimeSpan rest) =>
        UntilFirstAfter(rest > TimeSpan.Zero ? rest + StoreClock.TimerSlack : rest);

    private TimeSpan UntilMultipleOf(long step, long skipped = 0) =>
        TimeSpan.FromMilliseconds(skipped + step - ((readMilliseconds() + skipped - _start) % step));
}
