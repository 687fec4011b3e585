namespace Orleans.Raft.Server;

/// <summary>
/// The times in which this silo runs no grains, because other silos' stops end the store's majority. A pause ends by itself, so
/// the silo that has asked for it may be killed. It has no clock. Thread-safe.
/// </summary>
internal sealed class GrainPauses
{
    /// <summary>No request travels for this long.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromHours(1);

    private readonly Dictionary<SiloAddress, TimeSpan> _ends = [];
    private long _lastEndTicks = long.MinValue;

    public bool IsPaused(TimeSpan now) => now.Ticks < Volatile.Read(ref _lastEndTicks);

    /// <summary>Only a silo's first request begins a pause. Its others can only shorten it, so they may come in any order.</summary>
    /// <returns>Whether a pause has begun.</returns>
    public bool Note(SiloAddress stopping, TimeSpan duration, TimeSpan now)
    {
        lock (_ends)
        {
            foreach ((SiloAddress silo, TimeSpan ended) in _ends)
                if (now - ended > Memory) _ends.Remove(silo);
            bool isKnown = _ends.TryGetValue(stopping, out TimeSpan end);
            _ends[stopping] = isKnown && end < now + duration ? end : now + duration;
            Volatile.Write(ref _lastEndTicks, _ends.Values.Max().Ticks);
            return !isKnown && duration > TimeSpan.Zero;
        }
    }
}
