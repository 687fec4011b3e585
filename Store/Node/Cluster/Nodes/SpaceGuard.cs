using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Watches a node's disk and memory, and tells all nodes when their leaders must refuse writes. Thread-safe.
/// </summary>
internal sealed class SpaceGuard
{
    private const double FastestBytesPerSecond = 4L << 30;
    private const double PauseSecondsPerReplica = 20e-6;

    private static readonly TimeSpan RepeatPeriod = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan SessionPeriod = TimeSpan.FromSeconds(30);

    /// <summary>A snapshot is installed and measured within this time after its last chunk.</summary>
    private static readonly TimeSpan InstallationTime = TimeSpan.FromSeconds(2);

    /// <summary>The states from the best to the worst.</summary>
    private static readonly SpaceState[] Order =
    [
        SpaceState.Enough, SpaceState.Tight, SpaceState.MemoryFull, SpaceState.Full, SpaceState.Shrinking,
        SpaceState.DiskExhausted, SpaceState.MemoryExhausted,
    ];

    private readonly StoreNode _node;
    private readonly Lock _lock = new();
    private TimeSpan _toldAt;
    private TimeSpan _expireSessionsAt;
    private (long Bytes, TimeSpan At) _received = (0, -InstallationTime);
    private volatile bool _isReceiving;

    public SpaceGuard(StoreNode node, StoreNodeOptions options)
    {
        _node = node;
        Disk = new DiskGuard(node, options, this);
        Memory = new MemoryGuard(node, options, this);
    }

    public DiskGuard Disk { get; }

    public MemoryGuard Memory { get; }

    public SpaceShortages Shortages { get; } = new();

    /// <summary>Why writes fail on this node; null if they do not.</summary>
    public string? Problem => Disk.Problem ?? Memory.Problem;

    /// <summary>Why writes may soon fail on this node; null if there is enough room.</summary>
    public string? Warning => Memory.Warning ?? Disk.Warning;

    /// <summary>Whether the node's data grows because it is starting or receives snapshots.</summary>
    public bool AreReplicasArriving => _isReceiving || Memory.IsStarting;

    /// <summary>The bytes of the snapshots that the node is receiving, or has only just received.</summary>
    public long ArrivedBytes { get; private set; }

    private SpaceState State => Array.IndexOf(Order, Disk.State) > Array.IndexOf(Order, Memory.State)
        ? Disk.State
        : Memory.State;

    /// <summary>
    /// When to measure again: so soon that the fastest writes cannot use up the room unnoticed, unless thousands of
    /// replicas make a measurement costly.
    /// </summary>
    public static TimeSpan PauseFor(long roomBytes, int replicas) => TimeSpan.FromSeconds(Math.Min(
        LongestPause(replicas).TotalSeconds, Math.Max(roomBytes / FastestBytesPerSecond, replicas * PauseSecondsPerReplica)));

    /// <summary>One second, or more with over 2,000 replicas, because a measurement visits each.</summary>
    public static TimeSpan LongestPause(int replicas) => TimeSpan.FromSeconds(Math.Max(1, replicas / 2000.0));

    /// <summary>One caller at a time.</summary>
    public void Tick(TimeSpan now)
    {
        if (State != SpaceState.Enough && now - _toldAt >= RepeatPeriod) TellNodes();
        Shortages.ForgetOld(now);
        if (now >= _expireSessionsAt && Shortages.IsAnyMemoryFull) ExpireSessions(now);
        if (!_node.ReplicaOptions.GuardsSpace) return;
        long received = _node.Counters[StoreCount.SnapshotReceivedBytes];
        long added = received - _received.Bytes;
        if (added != 0) _received = (received, now);
        _isReceiving = now - _received.At < InstallationTime;
        ArrivedBytes = _isReceiving ? ArrivedBytes + added : 0;
        Disk.Tick(now);
        Memory.Tick(now);
    }

    public void TellNodes()
    {
        SpaceState state;
        lock (_lock)
        {
            (state, _toldAt) = (State, _node.Now);
            Shortages.Note(_node.Name, state, _toldAt);
        }
        foreach (FormationNode other in _node.Directory.Nodes)
            if (other.Name != _node.Name) _node.Control?.Send(other.Name, new SpaceNotice(state));
    }

    /// <summary>
    /// Sessions expire only while their group is awake, and refused writes wake none. So the sessions of clients that
    /// have left could otherwise keep the memory full for ever.
    /// </summary>
    private void ExpireSessions(TimeSpan now)
    {
        _expireSessionsAt = now + SessionPeriod;
        var wake = new ContinuationInput(static leader =>
        {
            if (leader is { Core.IsSilent: true, State.SessionCount: > 0 } && leader.Silence.Election.TryAdmitToWake())
                leader.Core.Wake(leader.Now);
        });
        foreach (Replica replica in _node.Replicas)
            if (replica.Leader == _node.Name) replica.Post(wake);
    }
}
