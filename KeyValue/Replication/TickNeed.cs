namespace Orleans.Raft.KeyValue;

/// <summary>
/// Tells a host which ticks it may skip, because a grain timer's tick costs several times as much as a turn. Any thread
/// may read the properties.
/// </summary>
internal sealed class TickNeed(Replica replica, RowExpiry expiry)
{
    // Both are TimeSpan.Ticks on the node's clock, and 0 while the replica needs every tick.
    private long _followsUntil;
    private long _nextHeartbeatAt;

    /// <inheritdoc cref="Replica.NeedsFewTicks"/>
    public bool NeedsFewTicks => (replica.Now + Heartbeat).Ticks < Volatile.Read(ref _followsUntil);

    /// <inheritdoc cref="Replica.PauseAfterTick"/>
    public TimeSpan PauseAfterTick
    {
        get
        {
            long heartbeatAt = Volatile.Read(ref _nextHeartbeatAt);
            if (heartbeatAt == 0) return TimeSpan.Zero;
            TimeSpan left = new TimeSpan(heartbeatAt) - replica.Now;
            // If the heartbeat is due, the coming tick sends it.
            return left > TimeSpan.Zero ? left : Heartbeat;
        }
    }

    private TimeSpan Heartbeat => replica.Options.HeartbeatInterval;

    /// <summary>Called after each turn.</summary>
    public void Update()
    {
        Volatile.Write(ref _followsUntil, replica.Core.FollowsUntil?.Ticks ?? 0);
        Volatile.Write(ref _nextHeartbeatAt, replica.Core.NextHeartbeatAt is { } at && !HasTimedWork(at) ? at.Ticks : 0);
    }

    /// <summary>
    /// Whether the leader has work that should not wait for a heartbeat. The pause can last until the heartbeat after
    /// the next one, so rows that expire until then count.
    /// </summary>
    private bool HasTimedWork(TimeSpan nextHeartbeatAt) => replica.Core.IsTransferringLeadership
        || !replica.Snapshots.Sender.IsIdle || expiry.NextAt < nextHeartbeatAt + (2 * Heartbeat);
}
