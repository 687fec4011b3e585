namespace Orleans.Raft.Node;

/// <summary>
/// Limits the rate at which a node sends snapshots, so that they leave bandwidth for other traffic. Thread-safe.
/// </summary>
internal sealed class SnapshotPace(long bytesPerSecond)
{
    // The allowed burst. Ticks are infrequent, and a small snapshot should not wait for one.
    private static readonly TimeSpan Burst = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();

    /// <summary>When the bytes sent so far would have finished at the configured rate.</summary>
    private TimeSpan _spentUntil;

    /// <summary>Whether a chunk may be sent now. If so, its bytes count towards the rate.</summary>
    public bool TryTake(int bytes, TimeSpan now)
    {
        lock (_lock)
        {
            if (_spentUntil > now + Burst) return false;
            TimeSpan start = _spentUntil > now ? _spentUntil : now;
            _spentUntil = start + TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
            return true;
        }
    }
}
