using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Grains;

/// <summary>How a silo takes part in the store. The silo's name is its node's name, unless nodes are
/// <see cref="Slots"/>.</summary>
public sealed class OrleansRaftOptions
{
    /// <summary>
    /// The names of the nodes that form a new store; must be the same on every silo. The list includes this silo's name
    /// unless <see cref="Joins"/> is set. With <see cref="Slots"/>, it lists the slots that existed when the store was
    /// formed. It may then be empty, in which case all existing slots form the store and slots added later join it.
    /// </summary>
    public IReadOnlyList<NodeName> Nodes { get; set; } = [];

    /// <summary>Whether this silo joins a store that other silos have formed. Default false.</summary>
    public bool Joins { get; set; }

    /// <summary>
    /// If false, the silo is no node: it needs no storage and no stable name, and reaches the store through the silos
    /// that hold it. Not for <see cref="Slots"/>. Default true.
    /// </summary>
    public bool StoresData { get; set; } = true;

    /// <summary>
    /// The store's slots. A slot is a node that is not tied to one silo: its data is in shared storage, such as a
    /// database, which any silo can open with <see cref="OpenStorage"/>. Each slot runs on one silo at a time, and
    /// moves to another if that silo dies. Slots need grain storage named <see cref="SlotStorage"/>, and every silo of
    /// the Orleans cluster must take part in the store. Default null: the silo itself is the node.
    /// </summary>
    public IReadOnlyList<SlotOptions>? Slots { get; set; }

    /// <summary>The name of the grain storage that records which silo holds which slot.</summary>
    public const string SlotStorage = "orleans-raft";

    /// <summary>
    /// The silo's location, such as its rack. The replicas of a group are spread over zones. Slots have zones of their
    /// own instead. Default: none.
    /// </summary>
    public string Zone { get; set; } = "";

    /// <summary>Opens the storage of the node with this name, and throws if the storage cannot be used. For a data
    /// directory, call <see cref="NodeStorage.OpenOwnedAsync"/>.</summary>
    public Func<NodeName, StorageContext, Task<INodeStorage>> OpenStorage { get; set; } = NoStorage;

    /// <summary>How many Raft groups a new store has. Default 4.</summary>
    public int? Groups { get; set; }

    /// <summary>The keys at which a new store's groups are divided, ascending. Default: evenly over ASCII.</summary>
    public IReadOnlyList<byte[]>? SplitKeys { get; set; }

    /// <summary>The largest keys, values and batches. They are fixed when the store forms.</summary>
    public StoreLimits Limits { get; set; } = new();

    /// <summary>The timeouts, snapshot sizes and memory bounds of this silo's replicas.</summary>
    public ReplicaOptions Replica { get; set; } = new();

    /// <summary>
    /// The settings of the controller, which manages the cluster; the same on every silo. A new cluster's groups have
    /// <see cref="PlacementOptions.ReplicaCount"/> replicas from the beginning.
    /// </summary>
    public ControllerOptions Controller { get; set; } = new();

    /// <summary>The size of one file of the silo's log. Default 32 MiB.</summary>
    public int LogSegmentBytes { get; set; } = StoreNodeOptions.DefaultLogSegmentBytes;

    /// <summary>How <see cref="Interfaces.IKvGrain"/>'s calls for applications behave on this silo.</summary>
    public KvClientOptions Client { get; set; } = new();

    /// <summary>
    /// How often a replica checks its timeouts: at most a third of the heartbeat interval. A follower that hears its
    /// leader checks only once per heartbeat interval, and a leader skips up to 100 ms of checks while it only waits for
    /// its next heartbeat. Default 25 ms.
    /// </summary>
    public TimeSpan TickPeriod { get; set; } = TimeSpan.FromMilliseconds(25);

    /// <summary>
    /// How long to wait for a group's answer to one request, or to requests that a client sent in one message. Default
    /// 400 ms, which is less than the 500 ms that a client waits for this silo. While the silo runs late, it waits up
    /// to four times as long.
    /// </summary>
    public TimeSpan AttemptTimeout { get; set; } = TimeSpan.FromMilliseconds(400);

    /// <summary>How long to wait for the reply to a frame before it counts as lost. Default 500 ms.</summary>
    public TimeSpan FrameTimeout { get; set; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Whether the cluster keeps the previous version's formats after an upgrade, so that the upgrade can be rolled
    /// back. Features that need the new formats are refused. Default false, so that
    /// <see cref="ControllerOptions.KeepFormatsFor"/> decides.
    /// </summary>
    public bool KeepFormats { get; set; }

    /// <summary>
    /// Where this silo keeps its rows. A data directory of the other engine is converted at the start. Default null: a
    /// directory keeps its engine, and a new one uses the disk if there is a <see cref="DiskEngine"/>. Slots ignore this.
    /// </summary>
    public StoreEngine? Engine { get; set; }

    /// <inheritdoc cref="StoreNodeOptions.DiskEngine"/>
    internal DiskEngine? DiskEngine { get; set; }

    /// <summary>
    /// Whether the application's grains depend on the store. If so, the host starts and stops the node, and during
    /// shutdown the silo's replicas keep working until all grains have been deactivated.
    /// </summary>
    internal bool OutlivesGrains { get; set; }

    /// <summary>If false, every request reaches its replica through a call of the replica's grain. Only tests set it.</summary>
    internal bool TakesShortcuts { get; set; } = true;

    /// <summary>Whether the host sets <see cref="Nodes"/> and <see cref="Joins"/> while the silo starts.</summary>
    internal bool FindsNodes { get; set; }

    /// <summary>How long a stopping silo has to move endangered replicas and hand over its leadership.</summary>
    internal TimeSpan StopWithin { get; set; } = TimeSpan.FromSeconds(DefaultStopSeconds);

    internal const int DefaultStopSeconds = 15;

    /// <summary>The part of <see cref="StopWithin"/> that replicas have to move.</summary>
    internal TimeSpan AgreeWithin => StopWithin * 0.8;

    internal bool HasStorage => OpenStorage != NoStorage;

    internal IReadOnlyList<NodeName> FormingNodes => Slots is { } slots && Nodes.Count == 0
        ? [.. slots.Select(slot => slot.Name)]
        : Nodes;

    /// <summary>Whether a node joins the store. A slot does so if it was added after the store was formed.</summary>
    internal bool JoinsAs(NodeName node) => Slots is null ? Joins : !FormingNodes.Contains(node);

    /// <summary>Whether nobody chose <see cref="Nodes"/>, so that a store formed by other nodes is no mistake.</summary>
    internal bool HasDefaultNodes { get; set; }

    /// <summary>See <see cref="StoreNodeOptions.JoinsIfFormed"/>.</summary>
    internal bool JoinsIfFormed => FindsNodes || HasDefaultNodes || (Slots is not null && Nodes.Count == 0);

    internal string ZoneOf(NodeName node) => Slots is null ? Zone
        : Slots.FirstOrDefault(slot => slot.Name == node)?.Zone ?? "";

    private static Task<INodeStorage> NoStorage(NodeName node, StorageContext context) =>
        throw new InvalidOperationException($"{nameof(OrleansRaftOptions)}.{nameof(OpenStorage)} is not set; "
            + "set it to open the node's storage.");
}

/// <summary>A node that belongs to no single silo: any silo can open its storage.</summary>
/// <param name="Zone">
/// The location of the slot's storage. Give all slots of one database the same zone, so that the replicas of a group
/// are spread over several databases.
/// </param>
public sealed record SlotOptions(NodeName Name, string Zone = "");
