using System.Text.Json.Serialization;
using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// A change to a group that placement or the controller wants. If a node must act, the controller sends it the
/// decision as an order. A decision that names a version of the group applies only to that version.
/// </summary>
/// <param name="Reason">The reason, as shown to administrators.</param>
[JsonDerivedType(typeof(AddLearnerDecision), "AddLearner")]
[JsonDerivedType(typeof(PromoteDecision), "Promote")]
[JsonDerivedType(typeof(RemoveReplicaDecision), "RemoveReplica")]
[JsonDerivedType(typeof(TransferDecision), "Transfer")]
[JsonDerivedType(typeof(SplitDecision), "Split")]
[JsonDerivedType(typeof(RetireDecision), "Retire")]
[JsonDerivedType(typeof(FreezeDecision), "Freeze")]
[JsonDerivedType(typeof(AbandonDecision), "Abandon")]
[JsonDerivedType(typeof(ThawDecision), "Thaw")]
internal abstract record Decision(GroupId Group, string Reason)
{
    /// <summary>The reason of an order that has none of its own.</summary>
    internal const string OrderedReason = "the controller ordered it";

    /// <summary>A description of the change, without the reason.</summary>
    public abstract string What { get; }

    public sealed override string ToString() => $"{Group}: {What}, because {Reason}";
}

/// <summary>Adds a learner: the first step of a move.</summary>
/// <param name="InsteadOf">
/// The node whose replica is removed once the learner has caught up, or null.
/// </param>
internal sealed record AddLearnerDecision(
    GroupId Group, ulong ConfigVersion, NodeName Node, NodeName? InsteadOf, string Reason) : Decision(Group, Reason)
{
    public override string What =>
        InsteadOf is { } old ? $"move a replica from {old} to {Node}" : $"add a replica on {Node}";
}

/// <summary>Promotes a learner to voter and removes another replica in the same change.</summary>
/// <param name="Removed">The replica to remove, or none.</param>
internal sealed record PromoteDecision(
    GroupId Group, ulong ConfigVersion, ReplicaId Learner, ReplicaId Removed, string Reason) : Decision(Group, Reason)
{
    public override string What => Removed.IsNone ? $"promote {Learner}" : $"promote {Learner}, remove {Removed}";
}

/// <summary>Removes a replica without replacing it.</summary>
internal sealed record RemoveReplicaDecision(GroupId Group, ulong ConfigVersion, ReplicaId Replica, string Reason)
    : Decision(Group, Reason)
{
    /// <summary>
    /// The node of a learner that is removed because it did not catch up in time, which also cancels its move. Null if
    /// the removal has another reason.
    /// </summary>
    public NodeName? GaveUpOn { get; init; }

    public override string What => $"remove {Replica}";
}

/// <summary>Transfers a group's leadership to its replica on the given node.</summary>
internal sealed record TransferDecision(GroupId Group, NodeName To, string Reason) : Decision(Group, Reason)
{
    public override string What => $"let the replica on {To} lead";
}

/// <summary>Splits a group in two.</summary>
/// <param name="Key">The split key, or null to split the group into halves of equal size.</param>
internal sealed record SplitDecision(GroupId Group, ulong RangeVersion, byte[]? Key, string Reason)
    : Decision(Group, Reason)
{
    /// <summary>The new group's id. The controller sets it just before it sends the decision.</summary>
    [JsonInclude]
    internal GroupId Child { get; init; }

    /// <summary>Only the controller knows it.</summary>
    internal SplitCause Cause { get; init; }

    public override string What => (Key is null ? "split" : $"split at {Convert.ToHexStringLower(Key)}")
        + (Child.Value == 0 ? "" : $" to create {Child}");
}

/// <summary>Why a group was split, which decides when the two parts may merge unasked.</summary>
internal enum SplitCause
{
    /// <summary>Never. Boundaries of unknown cause count as a person's too.</summary>
    Person,

    /// <summary>Once both are quiet.</summary>
    Load,

    /// <summary>Once one is empty.</summary>
    Size,
}

/// <summary>Merges a group into a neighbour.</summary>
internal sealed record MergeDecision(GroupId Group, ulong RangeVersion, GroupId Into, string Reason)
    : Decision(Group, Reason)
{
    public override string What => $"merge it into {Into}";
}

/// <summary>Ends a planned move, which has either finished or been given up.</summary>
internal sealed record EndMoveDecision(GroupId Group, bool HasArrived, string Reason) : Decision(Group, Reason)
{
    public override string What => HasArrived ? "the move is over" : "give the move up";
}
