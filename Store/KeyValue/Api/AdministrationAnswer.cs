using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>The outcome of an <see cref="AdministrationRequest"/>.</summary>
public enum AdministrationStatus : byte
{
    /// <summary>The cluster is in the requested state.</summary>
    Done = 0,

    /// <summary>
    /// The change continues by itself, and the answer's text describes its progress. Repeat the request to follow it.
    /// </summary>
    UnderWay = 1,

    /// <summary>Nothing was changed; <see cref="AdministrationAnswer.Text"/> says why.</summary>
    Refused = 2,
}

/// <summary>The answer to an <see cref="AdministrationRequest"/>.</summary>
/// <param name="Text">A one-line description of the outcome.</param>
public sealed record AdministrationAnswer(AdministrationStatus Status, string Text)
{
    /// <summary>For a <see cref="ListGroupsRequest"/>: all groups, in key order.</summary>
    public IReadOnlyList<GroupOverview> Groups { get; init; } = [];

    /// <summary>For a <see cref="ListNodesRequest"/>: all nodes, sorted by name.</summary>
    public IReadOnlyList<NodeOverview> Nodes { get; init; } = [];

    /// <summary>For a <see cref="BalanceStatusRequest"/>: what the controller is doing.</summary>
    public BalanceOverview? Balance { get; init; }

    /// <summary>For a <see cref="RecoverRequest"/> without consent: what a recovery would do.</summary>
    public RecoveryPlan? Recovery { get; init; }
}

/// <summary>A group as the controller knows it.</summary>
/// <param name="Bytes">The size of the keys and values in one replica, as last reported.</param>
/// <param name="Leader">Null while none is known, or the group has no majority.</param>
/// <param name="Operation">A description of the change under way; null if there is none.</param>
public sealed record GroupOverview(GroupDescriptor Descriptor, long Bytes, long Keys, NodeName? Leader,
    double OperationsPerSecond, string? Operation);

/// <summary>The state of a node, as the controller sees it.</summary>
public enum NodeState : byte
{
    /// <summary>The node reports regularly.</summary>
    Up = 0,

    /// <summary>The node has not reported for a few seconds.</summary>
    Suspect = 1,

    /// <summary>The node has not reported for so long that its replicas are being replaced.</summary>
    Gone = 2,

    /// <summary>An administrator has asked to move all replicas off the node.</summary>
    Draining = 3,

    /// <summary>An administrator has removed the node. Any replicas that it still has are being replaced.</summary>
    Removed = 4,
}

/// <summary>A node as the controller knows it. The numbers leave out the meta group.</summary>
/// <param name="Zone">Empty if it has none.</param>
/// <param name="Bytes">The size of the keys and values in its replicas.</param>
public sealed record NodeOverview(NodeName Name, string Zone, NodeState State, int Replicas, int Leaders, long Bytes)
{
    /// <summary>
    /// Why the node is not running and what to do, or null. Only a host that runs the nodes itself sets this.
    /// </summary>
    public string? Problem { get; init; }
}

/// <summary>The controller's current and recent activity.</summary>
/// <param name="UnderWay">The unfinished moves and merges, each with its reason.</param>
/// <param name="Recent">The last decisions, newest first, with the reason of each.</param>
public sealed record BalanceOverview(bool IsOn, IReadOnlyList<string> UnderWay, IReadOnlyList<string> Recent)
{
    /// <summary>
    /// How long ago each decision was made. They are the last items of <see cref="Recent"/>; those before them name busy
    /// groups that no split can relieve. Null unless it was asked for.
    /// </summary>
    public IReadOnlyList<TimeSpan>? Ages { get; init; }
}

/// <summary>What a recovery would do, and what may be missing afterwards.</summary>
/// <param name="Lines">A human-readable description of the plan.</param>
/// <param name="Consent">
/// A token that identifies the losses in this plan. A recovery that would lose more is refused.
/// </param>
/// <param name="Lost">
/// The nodes that would be expelled. Make sure that they are really stopped: they may be running but unreachable from
/// the node that made the plan.
/// </param>
public sealed record RecoveryPlan(IReadOnlyList<string> Lines, string Consent, IReadOnlyList<NodeName> Lost);
