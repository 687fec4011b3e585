using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Embedded;

/// <summary>How to run a whole cluster in one process.</summary>
public sealed record EmbeddedOptions
{
    private OptionalSetting<int> _nodes;

    /// <summary>The directory that holds one folder per node, named after the node. Default <c>data</c>.</summary>
    public string DataDirectory { get; init; } = "data";

    /// <summary>How many nodes a new store has: 1 to 64, default 3. With fewer than 3, each group has fewer replicas
    /// and does not survive the loss of one. An existing store starts with all nodes that it has. If this is set and
    /// the store has fewer nodes, new ones join it. A node that was removed does not come back.</summary>
    public int Nodes
    {
        get => _nodes.Get(this, DefaultNodes);
        init => _nodes.Set(this, value, DefaultNodes);
    }

    /// <summary>The value that <see cref="Nodes"/> was set to; null if it was not set.</summary>
    internal int? AskedNodes { get => _nodes.Given; init => _nodes.Given = value; }

    /// <summary>
    /// The number of groups in a new cluster. Default null, which means 4. For an existing store, this must be null or
    /// the number that the store was formed with.
    /// </summary>
    public int? Groups { get; init; }

    /// <summary>
    /// The keys at which the key space is divided into groups; an alternative to <see cref="Groups"/>.
    /// </summary>
    public IReadOnlyList<byte[]>? SplitKeys { get; init; }

    /// <summary>The zone of each node (see <see cref="StoreNodeOptions.Zone"/>), in the order of the nodes' names,
    /// followed by the zones of nodes that join later. Default null: no zones.</summary>
    public IReadOnlyList<string>? Zones { get; init; }

    /// <summary>
    /// If false, writes are acknowledged before they are on the disk: a power failure may then lose acknowledged
    /// writes. Default true.
    /// </summary>
    public bool FlushToDisk { get; init; } = true;

    /// <summary>Whether <see cref="EmbeddedCluster.AdvanceTimeAsync"/> may be called. Only for tests. Default false.
    /// </summary>
    public bool HasTestClock { get; init; }

    /// <summary>
    /// Where the nodes keep their rows. A data directory of the other engine is converted at the start. Default null:
    /// a directory keeps its engine, and a new one uses the disk.
    /// </summary>
    public StoreEngine? Engine { get; init; }

    /// <summary>Whether the store starts even if most nodes have lost their data, so that it can be sent a
    /// <see cref="RecoverRequest"/>. Default false.</summary>
    public bool StartsWithoutMajority { get; init; }

    public ReplicaOptions Replica { get; init; } = new();

    /// <summary>
    /// The settings of the controller, which manages the cluster. A new cluster's groups have
    /// <see cref="PlacementOptions.ReplicaCount"/> replicas from the beginning.
    /// </summary>
    public ControllerOptions Controller { get; init; } = new();

    /// <summary>See <see cref="StoreNodeOptions.LogSegmentBytes"/>. Default 32 MiB.</summary>
    public int LogSegmentBytes { get; init; } = StoreNodeOptions.DefaultLogSegmentBytes;

    public StoreLimits Limits { get; init; } = new();

    public KvClientOptions Client { get; init; } = new();

    public ILoggerFactory LoggerFactory { get; init; } = NullLoggerFactory.Instance;

    /// <summary>
    /// Opens a node's storage outside <see cref="DataDirectory"/>, such as in a database. Default null: the storage is
    /// in <see cref="DataDirectory"/>.
    /// </summary>
    public Func<NodeName, StorageContext, Task<INodeStorage>>? OpenStorage { get; init; }

    public const int MaxNodes = 64;

    private const int DefaultNodes = 3;

    public IReadOnlyList<NodeName> NodeNames => [.. Enumerable.Range(1, Nodes).Select(i => new NodeName($"node-{i}"))];

    /// <summary>Returns a message for each invalid setting; empty if the options are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (string.IsNullOrWhiteSpace(DataDirectory)) problems.Add("--data is empty; name a directory.");
        if (Nodes is < 1 or > MaxNodes) problems.Add($"--nodes is {Nodes}; it must be 1 to {MaxNodes}.");
        if (Groups is < 1 or > GroupLimits.MaxGroups)
            problems.Add($"--groups is {Groups}; it must be 1 to {GroupLimits.MaxGroups}.");
        if (Groups is { } groups && SplitKeys is { } keys && keys.Count + 1 != groups)
            problems.Add($"--groups is {groups}, but --split-at with {keys.Count} keys makes {keys.Count + 1} groups; "
                + "give one of the two.");
        if (Zones is { } zones && (zones.Count < Nodes || zones.Count > MaxNodes))
            problems.Add($"--zones names {zones.Count} zones for {Nodes} nodes; name one for each, empty for none, and "
                + $"{MaxNodes} at most.");
        if (Engine is { } engine && !Enum.IsDefined(engine)) problems.Add($"--engine is {engine}; use Disk or Memory.");
        problems.AddRange(Client.Validate());
        problems.AddRange(Replica.Validate());
        problems.AddRange(Controller.Validate());
        problems.AddRange(Limits.Validate());
        return problems;
    }
}
