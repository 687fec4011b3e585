using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// An administrator's request to the cluster. It describes a desired state, so it is safe to repeat, and is answered
/// <see cref="AdministrationStatus.Done"/> once that state is reached.
/// </summary>
public abstract record AdministrationRequest
{
    private protected AdministrationRequest()
    {
    }

    /// <summary>
    /// Whether this is a retry of a request that may have taken effect. If the desired state already holds, a retry
    /// succeeds where a first request would be refused.
    /// </summary>
    public bool IsRepeat { get; init; }

    /// <summary>An equal request that holds none of the caller's buffers, for a call that repeats it.</summary>
    internal virtual AdministrationRequest WithOwnBuffers() => this;
}

/// <summary>Lists every group with its size and load.</summary>
public sealed record ListGroupsRequest : AdministrationRequest;

/// <summary>Lists every node with its state, replicas and bytes.</summary>
public sealed record ListNodesRequest : AdministrationRequest;

/// <summary>Splits a group so that a new group starts at the key.</summary>
public sealed record SplitRequest(ReadOnlyMemory<byte> Key) : AdministrationRequest
{
    public bool Equals(SplitRequest? other) =>
        other is not null && IsRepeat == other.IsRepeat && Key.Span.SequenceEqual(other.Key.Span);

    public override int GetHashCode() => Key.Length;

    internal override AdministrationRequest WithOwnBuffers() => this with { Key = Key.ToArray() };
}

/// <summary>Merges two neighbouring groups. It names both, so that a retry can never merge a third.</summary>
public sealed record MergeGroupsRequest(GroupId Left, GroupId Right) : AdministrationRequest;

/// <summary>Splits the largest groups until their number reaches the target.</summary>
/// <param name="Target">How many groups there should be, 1 to <see cref="GroupLimits.MaxGroups"/>.</param>
public sealed record GrowGroupsRequest(int Target) : AdministrationRequest;

/// <summary>Moves a replica from one node to another.</summary>
public sealed record MoveReplicaRequest(GroupId Group, NodeName From, NodeName To) : AdministrationRequest;

/// <summary>Transfers a group's leadership to its replica on the given node.</summary>
public sealed record TransferLeaderRequest(GroupId Group, NodeName Node) : AdministrationRequest;

/// <summary>
/// Moves all replicas off a node. The node stays in the cluster, but gets no new replicas until a request with
/// <see cref="Undo"/> is sent.
/// </summary>
/// <param name="Undo">Stops draining the node. This does not by itself move any replicas back.</param>
public sealed record DrainNodeRequest(NodeName Node, bool Undo = false) : AdministrationRequest;

/// <summary>
/// Removes a node for good. Done when no group has a replica on it. After that, only a newly joining node may use its
/// name.
/// </summary>
public sealed record RemoveNodeRequest(NodeName Node) : AdministrationRequest;

/// <summary>
/// Declares that a node has lost its disk. Its replicas are replaced elsewhere, and a node with a new disk may then use
/// its name.
/// </summary>
public sealed record ReplaceNodeRequest(NodeName Node) : AdministrationRequest
{
    /// <summary>
    /// The disk that is lost; see <see cref="NodeStatus.Store"/>. The request is done as soon as the node has another
    /// one, so a repeat can never remove the new disk. <c>CompleteAsync</c> fills this in.
    /// </summary>
    public StoreId? Store { get; init; }
}

/// <summary>Switches automatic load balancing on or off. Repairs continue either way.</summary>
public sealed record SwitchBalanceRequest(bool On) : AdministrationRequest;

/// <summary>Asks what the controller is doing, and why.</summary>
public sealed record BalanceStatusRequest : AdministrationRequest
{
    /// <summary>Whether to ask for <see cref="BalanceOverview.Ages"/>.</summary>
    public bool WithAges { get; init; }
}

/// <summary>Asks which formats the cluster uses, and for how long it can go back to the previous version.</summary>
public sealed record UpgradeStatusRequest : AdministrationRequest;

/// <summary>
/// Switches to the newest formats now. The cluster then cannot go back to the previous version. Refused while a node
/// is down, runs an older version or is told to keep the formats.
/// </summary>
public sealed record FinishUpgradeRequest : AdministrationRequest
{
    /// <summary>The <see cref="FeatureLevel"/> that is wanted. Higher ones keep waiting.</summary>
    internal int Level { get; init; } = FeatureLevel.Highest.Number;
}

/// <summary>
/// Recovers a group that has permanently lost its majority, using the best surviving replica. Nodes that do not answer
/// are expelled from the cluster. The request is refused for a group that still has a majority.
/// </summary>
/// <param name="Group">
/// The group to recover, or null for every group without a majority, including the meta group.
/// </param>
/// <param name="Consent">
/// If null, the request only asks for <see cref="AdministrationAnswer.Recovery"/>. To carry out that plan and accept
/// its loss, pass its <see cref="RecoveryPlan.Consent"/>.
/// </param>
public sealed record RecoverRequest(GroupId? Group, string? Consent = null) : AdministrationRequest
{
    /// <summary>
    /// Returns a request that also consents to deleting a row if it is damaged. A recovery from a copy with a damaged row is refused
    /// without this, and names the key.
    /// </summary>
    /// <exception cref="InvalidOperationException">This request has no <see cref="Consent"/>.</exception>
    public RecoverRequest GiveUp(ReadOnlySpan<byte> key) => Consent is null
        ? throw new InvalidOperationException("Only a request with the consent of a plan can give up a row.")
        : this with { Consent = $"{Consent}\n{LossOf(key)}" };

    internal static string LossOf(ReadOnlySpan<byte> key) => $"row {Convert.ToHexString(key)}";
}
