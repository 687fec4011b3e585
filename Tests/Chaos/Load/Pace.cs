using System.Diagnostics;

namespace Orleans.Raft.Chaos;

/// <summary>
/// Limits the operations per second of all clients together. Operations run in bursts at the store's full speed, so
/// that clients contend however low the rate is.
/// </summary>
public sealed class Pace(double perSecond)
{
    private const int Burst = 128;

    /// <summary>
    /// Clients pause even if they cannot reach the rate. Otherwise they would keep the thread pool busy all the time.
    /// </summary>
    private static readonly TimeSpan LeastPause = TimeSpan.FromMilliseconds(5);

    private readonly TimeSpan _period = TimeSpan.FromSeconds(Burst / perSecond);
    private readonly Lock _lock = new();
    private readonly long _start = Stopwatch.GetTimestamp();
    private TimeSpan _begin;
    private int _left = Burst;

    /// <summary>
    /// Waits until the caller may send its next operation, or until cancellation. A caller that falls behind the rate
    /// does not catch up.
    /// </summary>
    public async Task TurnAsync(CancellationToken stop)
    {
        TimeSpan wait;
        lock (_lock)
        {
            TimeSpan now = Stopwatch.GetElapsedTime(_start);
            if (_left-- == 0)
            {
                _left = Burst - 1;
                _begin += _period;
                if (_begin < now + LeastPause) _begin = now + LeastPause;
            }
            wait = _begin - now;
        }
        await WaitAsync(wait, stop);
    }

    /// <summary>Waits until a burst begins, or until it is told to stop.</summary>
    public async Task BurstAsync(CancellationToken stop)
    {
        TimeSpan wait;
        lock (_lock) wait = _begin + _period - Stopwatch.GetElapsedTime(_start);
        await WaitAsync(wait, stop);
    }

    private static async Task WaitAsync(TimeSpan wait, CancellationToken stop)
    {
        if (wait <= TimeSpan.Zero) return;
        await Task.Delay(wait, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
