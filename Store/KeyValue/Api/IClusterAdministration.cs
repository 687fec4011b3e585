using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>The cluster, for administrators.</summary>
public interface IClusterAdministration
{
    /// <summary>Groups, replicas and nodes as they are now; nodes that do not answer are reported as down.</summary>
    Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Sends a request to the cluster's controller and returns its answer: done, under way or refused. To wait until
    /// the change has finished, use <see cref="ClusterAdministrationExtensions.CompleteAsync"/> instead.
    /// </summary>
    /// <exception cref="UnavailableException">
    /// The controller did not answer in time. The request may still take effect, and is safe to repeat.
    /// </exception>
    Task<AdministrationAnswer> AdministerAsync(
        AdministrationRequest request, CancellationToken cancellationToken = default);
}

/// <summary>Crashes, restarts and isolates nodes. The embedded host supports this; real silos do not.</summary>
public interface IFaultControl
{
    /// <summary>Crashes a node: queued writes are discarded, never flushed.</summary>
    Task KillAsync(NodeName node, CancellationToken cancellationToken = default);

    /// <summary>Starts a stopped node again with its data.</summary>
    Task StartAsync(NodeName node, CancellationToken cancellationToken = default);

    /// <summary>Cuts a node off from all others, in both directions.</summary>
    Task IsolateAsync(NodeName node, CancellationToken cancellationToken = default);

    /// <summary>Ends every isolation.</summary>
    Task HealAsync(CancellationToken cancellationToken = default);

    /// <summary>Whether a node is cut off. The status cannot tell that while the controller has no majority.</summary>
    internal bool IsIsolated(NodeName node) => false;
}

/// <summary>Adds nodes to an embedded cluster. A silo needs no such call, since it joins when it starts.</summary>
public interface INodeControl
{
    /// <summary>Starts a node and waits until it has joined. Does nothing if it already has.</summary>
    /// <exception cref="KeyValueException">
    /// The node cannot be started, or this name cannot be used; the message says why.
    /// </exception>
    Task AddAsync(NodeName node, CancellationToken cancellationToken = default);
}

/// <summary>The status of the cluster at one moment, compiled from the nodes that answered.</summary>
public sealed record ClusterStatus(
    IReadOnlyList<GroupStatus> Groups, IReadOnlyList<ReplicaStatus> Replicas, IReadOnlyList<NodeStatus> Nodes)
{
    /// <summary>The replicas by group. Unlike the other lists, it includes the meta group.</summary>
    public IReadOnlyList<GroupReplicas> Members { get; init; } = [];

    /// <summary>The background jobs of the silos that answered.</summary>
    public IReadOnlyList<JobStatus> Jobs { get; init; } = [];

    /// <summary>The running silos whose jobs are unknown, because they did not answer.</summary>
    internal IReadOnlyList<string> SilentSilos { get; init; } = [];
}

/// <summary>A group. <paramref name="Leader"/> is null while none is known, or it has no majority.</summary>
/// <param name="Term">The leader's term or, without a leader, the highest term of any replica.</param>
/// <param name="Start">The inclusive start of the range; empty if it is unbounded.</param>
/// <param name="End">The exclusive end of the range; empty if it is unbounded.</param>
public sealed record GroupStatus(
    GroupId Group, ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End, NodeName? Leader, Term Term, LogIndex Commit);

/// <summary>A replica.</summary>
/// <param name="Role"><c>follower</c>, <c>pre-candidate</c>, <c>candidate</c>, <c>leader</c>, <c>starting</c> or
/// <c>failed</c>.</param>
/// <param name="Reason">Why it failed; null otherwise.</param>
public sealed record ReplicaStatus(
    GroupId Group, NodeName Node, string Role, Term Term, LogIndex Commit, LogIndex Applied, string? Reason = null);

/// <summary>A node.</summary>
/// <param name="LogBytes">The size of its log on disk.</param>
/// <param name="Snapshots">The number of its snapshot files.</param>
/// <param name="MemoryBytes">The estimated memory of its keys and values, including overhead.</param>
/// <param name="Problem">What is wrong with it, such as a hanging disk or one too full for snapshots; null if nothing
/// is.</param>
/// <param name="Silo">
/// The silo that currently hosts the node, if the node is a slot (it is stored in a database and any silo can run it);
/// otherwise null.
/// </param>
public sealed record NodeStatus(NodeName Node, bool IsUp, long LogBytes, int Snapshots, long MemoryBytes,
    string? Problem = null, string? Silo = null)
{
    /// <summary>Null if the node is down.</summary>
    public NodeHealth? Health { get; init; }

    /// <summary>The latest absences of other nodes that it has seen since its start, oldest first; null if none.</summary>
    public IReadOnlyList<NodeEvent>? Events { get; init; }

    /// <summary>Identifies the data directory with which the node belongs to the cluster; null if unknown.</summary>
    public StoreId? Store { get; init; }
}
