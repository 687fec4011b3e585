using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The cluster as the controller sees it at one moment. Placement decisions use no other state.</summary>
/// <param name="IsBalanceOn">Whether load is balanced. Repairs and splits happen either way.</param>
internal sealed record ClusterModel(
    IReadOnlyList<ModelNode> Nodes, IReadOnlyList<ModelGroup> Groups, bool IsBalanceOn = true)
{
    /// <summary>Whether the cluster is busy, and has been for longer than a burst.</summary>
    internal bool HasLastingLoad { get; init; }

    /// <summary>The groups whose splits are ordered, but not reported yet.</summary>
    internal HashSet<GroupId> Splitting { get; init; } = [];
}

/// <summary>The state that administrators have requested for a node. Stored and sent as one byte.</summary>
internal enum NodeIntent : byte
{
    Member = 0,

    /// <summary>The node's replicas are moved away, but it stays in the cluster.</summary>
    Draining = 1,

    /// <summary>
    /// The node leaves the cluster for good. Its replicas are moved away, or replaced if they are lost.
    /// </summary>
    Removed = 2,
}

/// <summary>A node.</summary>
/// <param name="Zone">The node's zone. All nodes with an empty label share one zone.</param>
/// <param name="SilentFor">How long the node has been unheard: the time since its last report.</param>
internal sealed record ModelNode(
    NodeName Name, string Zone = "", NodeIntent Intent = NodeIntent.Member, TimeSpan SilentFor = default)
{
    /// <summary>Whether its disk and memory have room for further replicas.</summary>
    internal SpaceState Space { get; init; }

    /// <summary>The groups that it should not be asked to lead yet; null if none is known.</summary>
    internal IReadOnlySet<GroupId>? Unready { get; init; }

    /// <summary>How long ago the node first said that it is stopping; null if it has not.</summary>
    internal TimeSpan? StoppingFor { get; init; }

    /// <summary>Whether the node joined with an empty disk and is not ready yet.</summary>
    internal bool IsNew { get; init; }

    /// <summary>Whether it answers much later than its peers.</summary>
    internal bool IsSlow { get; init; }

    /// <summary>Whether its liveness frames have ceased, which shows a failure sooner than its reports do.</summary>
    internal bool IsUnheard { get; init; }

    /// <summary>Replaces <see cref="PlacementOptions.GoneAfter"/> if there are signs that the node will not return.
    /// </summary>
    internal TimeSpan? GoneAfter { get; init; }

    /// <summary>The time unheard after which the node is removed, once no group needs it; null for never.</summary>
    internal TimeSpan? ForgetAfter { get; init; }

    public NodeState StateBy(PlacementOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (Intent == NodeIntent.Removed) return NodeState.Removed;
        if (SilentFor >= (GoneAfter ?? options.GoneAfter)) return NodeState.Gone;
        if (Intent == NodeIntent.Draining) return NodeState.Draining;
        return SilentFor >= options.SuspectAfter ? NodeState.Suspect : NodeState.Up;
    }
}

/// <summary>A group, as last reported by its leader.</summary>
/// <param name="Leader">Null while no leader reports. The group cannot be changed then.</param>
internal sealed record ModelGroup(GroupDescriptor Descriptor, NodeName? Leader)
{
    public GroupId Group => Descriptor.Group;

    /// <summary>The size of the keys and values in one replica.</summary>
    public long Bytes { get; init; }

    public double OperationsPerSecond { get; init; }

    /// <summary>A key that divides the group's recent requests in half; null if there is none.</summary>
    public byte[]? LoadSplitKey { get; init; }

    /// <summary>The followers as the leader sees them. A replica that is not listed counts as new.</summary>
    public IReadOnlyList<ModelMember> Members { get; init; } = [];

    /// <summary>The unfinished move of one of the group's replicas; null if there is none.</summary>
    public PlannedMove? Move { get; init; }

    /// <summary>Whether the group is in an unfinished merge, which blocks all other changes to it.</summary>
    public bool IsMerging { get; init; }

    /// <summary>The time since its range or its replicas last changed.</summary>
    public TimeSpan UnchangedFor { get; init; }

    /// <summary>How long its first learner has been catching up; zero if it has none.</summary>
    public TimeSpan LearnsFor { get; init; }

    /// <summary>The node where its last learner failed to catch up, or null. Other nodes are tried first.</summary>
    public NodeName? GaveUpOn { get; init; }

    /// <summary>The smoothed load.</summary>
    internal GroupLoad Load { get; init; }

    /// <summary>How long the load has been below <see cref="GroupLoad.Quiet"/>.</summary>
    internal TimeSpan QuietFor { get; init; }

    /// <summary>How long it has had no key; null if it has one.</summary>
    internal TimeSpan? EmptyFor { get; init; }

    /// <summary>Why the group's first key is a boundary.</summary>
    internal SplitCause SplitCause { get; init; }

    public bool IsMeta => Group == GroupId.Meta;
}

/// <summary>A move of a replica, which is stored durably until it is finished.</summary>
/// <param name="From">The node that loses its replica; null if the group just gains one.</param>
/// <param name="IsAsked">Whether an administrator requested the move.</param>
internal sealed record PlannedMove(NodeName? From, NodeName To, bool IsAsked, string Reason);
