namespace Orleans.Raft.Node;

/// <summary>Tracks when each silent (idle) replica needs ticks again. Thread-safe.</summary>
internal sealed class Alarms
{
    private readonly Lock _lock = new();
    private readonly Dictionary<Replica, TimeSpan> _times = [];

    /// <summary>Invariant: no alarm is set for a time earlier than this.</summary>
    private TimeSpan _earliest = TimeSpan.MaxValue;

    /// <summary>No alarm is due before this time.</summary>
    public TimeSpan Earliest
    {
        get
        {
            lock (_lock) return _earliest;
        }
    }

    /// <param name="time">The alarm time on the node's clock, or null to cancel the alarm.</param>
    public void Set(Replica replica, TimeSpan? time)
    {
        lock (_lock)
        {
            if (time is not { } at)
            {
                _times.Remove(replica);
                return;
            }
            _times[replica] = at;
            if (at < _earliest) _earliest = at;
        }
    }

    /// <summary>The replicas whose alarm is due. An alarm stays due until the replica sets another.</summary>
    public IReadOnlyList<Replica> Due(TimeSpan now)
    {
        lock (_lock)
        {
            if (now < _earliest) return [];
            _earliest = _times.Count == 0 ? TimeSpan.MaxValue : _times.Values.Min();
            return [.. _times.Where(alarm => alarm.Value <= now).Select(alarm => alarm.Key)
                .OrderBy(replica => replica.Group).ThenBy(replica => replica.Incarnation)];
        }
    }
}
