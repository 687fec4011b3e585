using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>How one node of the store is set up.</summary>
internal sealed record StoreNodeOptions
{
    public required NodeName Name { get; init; }

    /// <summary>
    /// The nodes that form the cluster. The list must be the same on every node, and includes this node unless
    /// <see cref="Joins"/> is set.
    /// </summary>
    public required IReadOnlyList<NodeName> Nodes { get; init; }

    /// <summary>
    /// Whether this node joins an existing cluster. It asks <see cref="Nodes"/> until it is admitted, and takes the
    /// cluster's settings from them. Default false.
    /// </summary>
    public bool Joins { get; init; }

    /// <summary>
    /// Whether <see cref="Nodes"/> applies only to forming a new cluster. If the cluster has formed with other nodes,
    /// this node stays in it or joins it. Default false: such a difference is refused.
    /// </summary>
    public bool JoinsIfFormed { get; init; }

    /// <summary>
    /// Tells whether the host has made sure that no cluster exists yet. Until then the node forms none, and asks to
    /// join one. Null if a cluster forms as soon as all <see cref="Nodes"/> are up and empty.
    /// </summary>
    public Func<bool>? MayForm { get; init; }

    /// <summary>Returns further nodes that may admit this one, since all <see cref="Nodes"/> may be gone.</summary>
    public Func<IEnumerable<NodeName>>? Contacts { get; init; }

    /// <summary>Returns what the host knows about a node that does not answer. It must not wait.</summary>
    public Func<NodeName, NodeSigns>? Signs { get; init; }

    /// <summary>
    /// Called for each new replica that the host must open with
    /// <see cref="StoreNode.OpenReplicaAsync(GroupId, TaskScheduler)"/>. It runs on any thread and should only queue
    /// the work. Replicas that exist when the cluster has formed are listed in <see cref="StoreNode.OwnGroups"/>
    /// instead. If null, the host polls that list.
    /// </summary>
    public Action<GroupId>? ReplicaWanted { get; init; }

    /// <summary>Whether the node publishes metrics on the meter <c>Orleans.Raft</c>. Default false.</summary>
    public bool IsMeasured { get; init; }

    /// <summary>
    /// Whether the node logs that nodes join, go down and come back, what that means for the data, and changes of the
    /// cluster's formats. It needs a <see cref="Controller"/>. Default false.
    /// </summary>
    public bool LogsClusterEvents { get; init; }

    /// <summary>
    /// How many groups a new cluster starts with. They divide printable ASCII evenly. If null, a new cluster gets 4 and
    /// an existing one keeps its groups.
    /// </summary>
    public int? Groups { get; init; }

    /// <summary>Keys to divide the key space at, instead of <see cref="Groups"/>.</summary>
    public IReadOnlyList<byte[]>? SplitKeys { get; init; }

    /// <summary>
    /// How many replicas each group of a new cluster has, 1 to 9, but at most one per node. A group of 2n + 1 replicas
    /// survives the failure of any n. Default 3.
    /// </summary>
    public int ReplicationFactor { get; init; } = FormationPlan.ReplicationFactor;

    /// <summary>
    /// A label for the node's location, such as a rack or a data centre. Each group's replicas are spread over zones.
    /// Default: none.
    /// </summary>
    public string Zone { get; init; } = "";

    /// <summary>
    /// The controller's settings, the same on every node. If null, the cluster forms without a controller or a meta
    /// group.
    /// </summary>
    public ControllerOptions? Controller { get; init; } = new();

    public StoreLimits Limits { get; init; } = new();

    public ReplicaOptions Replica { get; init; } = new();

    /// <summary>Whether the node reports that it is busy, overloaded or slow. That needs a <see cref="Controller"/>.</summary>
    internal bool WatchesStrain { get; init; }

    /// <summary>Size of one segment of the write-ahead log; see <see cref="NodeStorageOptions.SegmentBytes"/>. Default
    /// 32 MiB.</summary>
    public int LogSegmentBytes { get; init; } = DefaultLogSegmentBytes;

    /// <summary>
    /// The node's clock. Leases need it to keep running while the machine sleeps, as <see cref="StoreClock"/> does.
    /// <c>TimeProvider.System</c> is replaced by that clock.
    /// </summary>
    public required TimeProvider Time
    {
        get;
        init => field = StoreClock.InPlaceOf(value);
    }

    /// <summary>The scheduler for the asynchronous work of the node and its log.</summary>
    public required TaskScheduler Scheduler { get; init; }

    /// <summary>
    /// Seeds identities, election timeouts and jitter. Must differ between nodes and between restarts.
    /// </summary>
    public required ulong Seed { get; init; }

    public required ILogger Logger { get; init; }

    /// <summary>
    /// A deliberate bug for tests to find, which the node passes to its storage and replicas. Default none.
    /// </summary>
    internal FaultPoints Faults { get; init; }

    /// <summary>The <see cref="FeatureLevel"/> that the node says it knows; for tests of clusters with older
    /// programs.</summary>
    internal int KnownLevel { get; init; } = FeatureLevel.Highest.Number;

    /// <summary>
    /// Returns the highest <see cref="FeatureLevel"/> that the cluster may rise to. Null if there is no such limit.
    /// </summary>
    public Func<int>? LevelLimit { get; init; }

    /// <summary>
    /// Returns how many nodes keep their data on this node's disk. Each of them needs its own reserve of free space.
    /// Null if this node has the disk to itself.
    /// </summary>
    public Func<int>? NodesOnDisk { get; init; }

    /// <summary>
    /// The memory that this node shares with the other nodes of its process. If null, only
    /// <see cref="ReplicaOptions.MemoryLimitBytes"/> limits the node.
    /// </summary>
    public MemoryPool? Memory { get; init; }

    /// <summary>
    /// Where the node keeps its rows. A data directory of the other engine is converted at the start. If null, it keeps
    /// its engine, and a new one gets <see cref="EngineOfNewStores"/>. Storage without a directory ignores this.
    /// </summary>
    public StoreEngine? Engine { get; init; }

    /// <summary>The engine that a new data directory gets if it can, unless <see cref="Engine"/> is set. Default:
    /// memory.</summary>
    public StoreEngine EngineOfNewStores { get; init; }

    /// <summary>Implements <see cref="StoreEngine.Disk"/>. If null, the node cannot use that engine.</summary>
    public DiskEngine? DiskEngine { get; init; }

    /// <summary>A fixed size for the cache of rows on disk, for tests. If null, it follows the memory limit.</summary>
    internal long? RowCacheBytes { get; init; }

    /// <summary>Reads the backup that a restore names; null if the node has none. Nodes must not share one.</summary>
    internal BackupFeed? Backups { get; init; }

    /// <inheritdoc cref="IReplicaHost.Restore"/>
    internal Func<RestoreKnowledge>? GetRestore { get; init; }

    public const int DefaultGroups = 4;
    public const int DefaultLogSegmentBytes = 32 << 20;

    /// <summary>Returns a message for each problem with these options; empty if they are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (string.IsNullOrWhiteSpace(Name.Value)) problems.Add("Name is empty; give the node a name.");
        if (Joins && Nodes.Contains(Name))
            problems.Add($"Nodes ({string.Join(",", Nodes)}) must not contain Name ({Name}) when Joins is set.");
        if (!Joins && !Nodes.Contains(Name))
            problems.Add($"Nodes ({string.Join(",", Nodes)}) must contain Name ({Name}).");
        if (Nodes.Distinct().Count() != Nodes.Count)
            problems.Add($"Nodes ({string.Join(",", Nodes)}) must not repeat a name.");
        if (Groups is < 1 or > GroupLimits.MaxGroups) problems.Add($"Groups is {Groups}; it must be 1 to {GroupLimits.MaxGroups}.");
        if (Groups is { } groups && SplitKeys is { } keys && keys.Count + 1 != groups)
            problems.Add($"Groups is {groups}, but {keys.Count} split keys make {keys.Count + 1} groups; give one of "
                + "the two.");
        if (ReplicationFactor is < 1 or > FormationPlan.MaxReplicationFactor)
            problems.Add($"ReplicationFactor is {ReplicationFactor}; it must be 1 to "
                + $"{FormationPlan.MaxReplicationFactor}.");
        if (Engine is { } engine && !Enum.IsDefined(engine))
            problems.Add($"Engine is {engine}; it must be Disk or Memory.");
        problems.AddRange(Replica.Validate());
        if (Memory?.FindProblem(Replica) is { } tooHigh) problems.Add(tooHigh);
        if (Controller is { } controller) problems.AddRange(controller.Validate());
        problems.AddRange(Limits.Validate());
        return problems;
    }

    /// <summary>The level that the node tells the controller it knows. No limit takes back a level in use.</summary>
    internal int LevelToReport(int clusterLevel)
    {
        if (clusterLevel >= KnownLevel) return KnownLevel;
        int limit = LevelLimit?.Invoke() ?? KnownLevel;
        return Math.Min(KnownLevel, Math.Max(clusterLevel, limit));
    }
}
