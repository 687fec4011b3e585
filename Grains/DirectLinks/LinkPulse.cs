namespace Orleans.Raft.Grains;

/// <summary>
/// Finds out whether a link carries messages both ways. TCP takes minutes to report a connection that drops everything,
/// so a ping goes along with the traffic, and the other silo echoes it. Thread-safe.
/// </summary>
/// <param name="isBusy">Whether the silo at either end has more work than it can do.</param>
internal sealed class LinkPulse(TimeProvider time, Func<bool>? isBusy = null)
{
    internal static readonly TimeSpan PingPeriod = TimeSpan.FromMilliseconds(50);

    /// <summary>After this long, Orleans' messages take over. That must happen well within an election timeout.</summary>
    internal static readonly TimeSpan EchoLimit = TimeSpan.FromMilliseconds(200);

    /// <summary>A busy silo's echo is late because of a pause or a queue. Orleans' messages would wait behind all its calls.</summary>
    internal static readonly TimeSpan BusyEchoLimit = TimeSpan.FromSeconds(1.5);

    private readonly Lock _lock = new();
    private uint _lastPing;
    private long _pingedAt;
    private bool _hasEcho;

    // When the oldest ping that may still be unanswered was sent; null if all are answered.
    private long? _waitsSince;

    public bool IsAlive
    {
        get
        {
            TimeSpan waited;
            lock (_lock)
            {
                if (!_hasEcho) return false;
                waited = _waitsSince is { } since ? time.GetElapsedTime(since) : TimeSpan.Zero;
            }
            return waited <= EchoLimit || (waited <= BusyEchoLimit && isBusy?.Invoke() == true);
        }
    }

    /// <summary>The number of the ping to send now; null if none is due.</summary>
    public uint? TakePing()
    {
        long now = time.GetTimestamp();
        lock (_lock)
        {
            if (_lastPing != 0 && time.GetElapsedTime(_pingedAt, now) < PingPeriod) return null;
            (_pingedAt, _waitsSince) = (now, _waitsSince ?? now);
            return ++_lastPing;
        }
    }

    public void NoteEcho(uint ping)
    {
        lock (_lock)
        {
            // The later pings are at least a period apart, so the next one was sent no later than this.
            uint later = _lastPing - ping;
            _waitsSince = later == 0 ? null
                : _pingedAt - (long)((later - 1) * PingPeriod.TotalSeconds * time.TimestampFrequency);
            _hasEcho = true;
        }
    }

    /// <summary>Call this when one of the link's connections has ended.</summary>
    public void Reset()
    {
        lock (_lock) _hasEcho = false;
    }
}
