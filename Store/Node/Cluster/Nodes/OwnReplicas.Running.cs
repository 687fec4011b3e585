using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Gives the open replicas their ticks and their shares of memory and bandwidth.</content>
internal sealed partial class OwnReplicas
{
    private readonly Alarms _alarms = new();
    private readonly DamageReports _damageReports = new(node);
    private readonly HashSet<Replica> _awakeLeaders = [];
    private bool _wasTroubled;
    private long _logBytes;
    private long _changedKeyBytes;

    public SnapshotPace SnapshotPace { get; } = new(options.Replica.SnapshotBytesPerSecond);

    public CopyPace CopyPace { get; } = new(options.Time, () => node.Now, () => node.CopyRoomBytes, options.Faults);

    public ElectionQueue Elections { get; } = new();

    /// <summary>Whether all replicas here together keep more of their logs in memory than
    /// <see cref="ReplicaOptions.NodeLogBytes"/>.</summary>
    public bool HasLongLogs => Interlocked.Read(ref _logBytes) > node.Space.Memory.LogLimitBytes;

    /// <summary>Each replica's share of that limit.</summary>
    public long LogBytesShare => node.Space.Memory.LogLimitBytes / Math.Max(1, _open.Count);

    /// <summary>Read without the lock, because a slightly old count is good enough.</summary>
    public int AwakeLeaders => _awakeLeaders.Count;

    /// <summary>Until when no replica needs a tick, unless a message or a request wakes one.</summary>
    public TimeSpan AsleepUntil
    {
        get
        {
            if (_wasTroubled || Elections.IsCrowded) return TimeSpan.Zero;
            Replica[] open;
            lock (nodeLock)
            {
                if (_open.Count != _own.Count) return TimeSpan.Zero;
                open = _open.All;
            }
            return Array.TrueForAll(open, static replica => replica.IsAsleep) ? _alarms.Earliest : TimeSpan.Zero;
        }
    }

    public void NoteAwakeLeader(Replica replica, bool isAwakeLeader)
    {
        lock (nodeLock)
        {
            if (isAwakeLeader) _awakeLeaders.Add(replica);
            else _awakeLeaders.Remove(replica);
        }
    }

    public void NoteLogBytes(long change) => Interlocked.Add(ref _logBytes, change);

    public void NoteChangedKeyBytes(long change) => Interlocked.Add(ref _changedKeyBytes, change);

    /// <summary>Changed keys may take a quarter of the memory that logs may.</summary>
    public bool KeepsTooManyKeys(long ownBytes) =>
        4 * Interlocked.Read(ref _changedKeyBytes) > node.Space.Memory.LogLimitBytes && 4 * ownBytes > LogBytesShare;

    /// <summary>Ticks the replicas that are awake or whose alarm is due. One caller at a time.</summary>
    /// <param name="isTroubled">
    /// Whether the disk is stalled or has failed. Even silent replicas must learn when that starts and ends.
    /// </param>
    public void Tick(TimeSpan now, bool isTroubled)
    {
        foreach (Replica replica in TakeAwake(all: isTroubled || _wasTroubled)) replica.Tick();
        foreach (Replica replica in _alarms.Due(now)) replica.Tick();
        int own, open;
        lock (nodeLock) (own, open) = (_own.Count, _open.Count);
        Elections.Tick(now, open, unopened: own - open);
        _wasTroubled = isTroubled;
        _damageReports.Tick(now);
    }

    public void TickOverdueLeaders()
    {
        Replica[] overdue;
        lock (nodeLock) overdue = [.. _awakeLeaders.Where(leader => leader.Silence.Ticks.IsHeartbeatOverdue)];
        foreach (Replica leader in overdue) leader.Tick();
    }

    public void StopRunning(string reason)
    {
        foreach (Replica replica in TakeAwake(all: true)) replica.Stop(reason);
    }

    public void SetAlarm(Replica replica, TimeSpan? time) => _alarms.Set(replica, time);

    /// <summary>Called when a replica opens, stops needing ticks, or needs them again.</summary>
    public void NoteAsleep(Replica replica)
    {
        // The code that opens a replica can race with the replica's first turn here. The lock ensures that the host's
        // last notification carries the latest state.
        lock (nodeLock)
        {
            if (replica.Silence.SetTicking is { } setTicking) setTicking(!replica.IsAsleep);
            else _open.UpdateAwake(replica);
        }
    }

    private Replica[] TakeAwake(bool all)
    {
        lock (nodeLock) return all ? [.. _open.All.Where(replica => replica.StopReason is null)] : _open.Awake;
    }
}
