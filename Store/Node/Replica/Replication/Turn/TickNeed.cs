namespace Orleans.Raft.Node;

/// <summary>
/// Tells a host which ticks it may skip, because a grain timer's tick costs several times as much as a turn. Any thread
/// may read the properties.
/// </summary>
internal sealed class TickNeed(Replica replica, RowExpiry expiry)
{
    /// <summary>Work that arrives during a pause waits for its end, so no pause is longer than this.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(100);

    // Both are TimeSpan.Ticks on the node's clock, and 0 while they do not apply.
    private long _followsUntil;
    private long _nextHeartbeatAt;
    private volatile bool _hasTimedWork;
    private volatile bool _isTickWaiting;

    /// <summary>Whether a tick has been posted and has not had its turn. Any thread may set this.</summary>
    public bool IsTickWaiting
    {
        get => _isTickWaiting;
        set => _isTickWaiting = value;
    }

    /// <inheritdoc cref="Replica.NeedsFewTicks"/>
    public bool NeedsFewTicks => (replica.Now + Heartbeat).Ticks < Volatile.Read(ref _followsUntil);

    /// <inheritdoc cref="Replica.PauseAfterTick"/>
    public TimeSpan PauseAfterTick
    {
        get
        {
            long heartbeatAt = Volatile.Read(ref _nextHeartbeatAt);
            if (heartbeatAt == 0 || _hasTimedWork) return TimeSpan.Zero;
            TimeSpan left = new TimeSpan(heartbeatAt) - replica.Now;
            // If the heartbeat is due, the coming tick sends it.
            if (left <= TimeSpan.Zero) left = Heartbeat;
            return left < LongestPause ? left : LongestPause;
        }
    }

    /// <summary>Whether the tick for a leader's heartbeat is half an interval late.</summary>
    public bool IsHeartbeatOverdue => !IsTickWaiting && Volatile.Read(ref _nextHeartbeatAt) is > 0 and var due
        && (replica.Now - (Heartbeat / 2)).Ticks > due;

    private TimeSpan Heartbeat => replica.Options.HeartbeatInterval;

    /// <summary>Called after each turn.</summary>
    public void Update()
    {
        Volatile.Write(ref _followsUntil, replica.Core.FollowsUntil?.Ticks ?? 0);
        _hasTimedWork = replica.Core.NextHeartbeatAt is not null && HasTimedWork();
        Volatile.Write(ref _nextHeartbeatAt, replica.Core.NextHeartbeatAt?.Ticks ?? 0);
    }

    /// <summary>Whether the leader has work that needs every tick.</summary>
    private bool HasTimedWork() => replica.Core.IsTransferringLeadership || !replica.Snapshots.Sender.IsIdle
        // A leader can fall silent only in a tick that proposes nothing. If ticks are rare, each may log the time.
        || replica.Silence is { IsDue: true, AwaitsAnswers: false }
        // The host reads this result only after its present pause, and then starts another. So look past both pauses.
        || (expiry.NextAt is { } due && due < replica.Now + (3 * LongestPause));
}
