namespace Orleans.Raft.KeyValue;

/// <summary>
/// Estimates a time that a kind of step rarely exceeds: its mean plus four deviations, as TCP does for its round trips
/// (RFC 6298). Thread-safe.
/// </summary>
internal sealed class StepTime
{
    private readonly Lock _lock = new();
    private TimeSpan? _mean;
    private TimeSpan _deviation;

    /// <summary>Zero until a step was measured.</summary>
    public TimeSpan Bound
    {
        get
        {
            lock (_lock) return (_mean ?? TimeSpan.Zero) + (4 * _deviation);
        }
    }

    public void Note(TimeSpan taken)
    {
        lock (_lock)
        {
            TimeSpan mean = _mean ?? taken;
            _deviation += ((taken - mean).Duration() - _deviation) / 4;
            _mean = mean + ((taken - mean) / 8);
        }
    }
}
