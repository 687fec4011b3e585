using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Sent before a <see cref="Redirect"/> to give the receiver the store ids of the meta group's nodes. A node normally
/// learns about new nodes from the controller. But if the meta group's nodes joined while it was down, it needs their
/// ids before it can reach the controller at all.
/// </summary>
internal sealed record Introduction(IReadOnlyList<FormationNode> Nodes) : ControlMessage;

/// <summary>
/// "I joined while you were away, and hold this replica of the meta group." See <see cref="MissedJoins"/>.
/// </summary>
/// <param name="ExpelledCount">How many nodes the sender knows to be expelled by recoveries.</param>
internal sealed record Newcomer(NodeName Name, ReplicaId Replica, ulong ExpelledCount) : ControlMessage
{
    /// <summary>The members with the sender, in place of an earlier disk of its name. Sorted by name.</summary>
    public FormationNode[] AddTo(IEnumerable<FormationNode> members, StoreId store) =>
    [
        .. members.Where(member => member.Name != Name && member.Store != store)
            .Append(new FormationNode(Name, store)).OrderBy(member => member.Name),
    ];
}

/// <summary>
/// Tells all nodes, again and again, where the sender stands in its life. Any of them may be the next controller.
/// </summary>
/// <param name="IsNew">Whether the sender joined with an empty disk and is not ready yet.</param>
internal sealed record NodeNotice(bool IsStopping, bool IsNew) : ControlMessage;

/// <summary>The controller's answer to a node's notices; see <see cref="ClusterOutlook"/>.</summary>
/// <param name="Seen">The notice that is answered; null while the controller still collects reports.</param>
/// <param name="WhyWait">Why a stopping node should not stop yet, or why another node is not ready yet.</param>
/// <param name="WhatStopCosts">The groups that a stopping node leaves without a majority, whatever it does.</param>
internal sealed record Outlook(NodeNotice? Seen, string? WhyWait, string? WhatStopCosts, string? WhyNotRedundant)
    : ControlMessage;

/// <summary>Tells all nodes whether the sender's disk has room. It is repeated while space is short.</summary>
internal sealed record SpaceNotice(SpaceState State) : ControlMessage
{
    public override bool IsValid() => Enum.IsDefined(State);
}

/// <summary>A message between the node that coordinates a recovery and another node.</summary>
/// <param name="Call">A random correlation id, which the reply echoes.</param>
/// <param name="IsSurvey">
/// True if the body is a survey, in which a node describes its own state. If false, the body is a recovery order, or is
/// empty to request a survey.
/// </param>
internal sealed record RecoveryMessage(ulong Call, bool IsSurvey, ReadOnlyMemory<byte> Body) : ControlMessage;

/// <summary>Asks the leader of a group to apply steps that resolve overdue transactions.</summary>
/// <param name="Call">A random correlation id, which the reply echoes.</param>
/// <param name="Batch">Commands without a session. Applying them twice does no harm.</param>
internal sealed record StepsCall(ulong Call, GroupId Group, ReadOnlyMemory<byte> Batch) : ControlMessage
{
    /// <summary>The receiver proposes the batch as its own, so it may only resolve transactions.</summary>
    public override bool IsValid()
    {
        var commands = new CommandBatchReader(Batch.Span);
        while (commands.MoveNext())
            if (!commands.Session.IsNone || !Operation.IsResolving(Operation.KindOf(commands.Operation))) return false;
        return !commands.IsMalformed && Group != GroupId.Meta;
    }
}

/// <summary>Confirms that the steps of a <see cref="StepsCall"/> are committed and applied.</summary>
internal sealed record StepsReply(ulong Call, ReadOnlyMemory<byte> Answers) : ControlMessage;

/// <summary>
/// Tells all nodes, again and again, that the sender is busy or slow, and once that it is neither. It lapses unless it
/// is repeated.
/// </summary>
/// <param name="IsBusy">Whether its heartbeats may be late, because it has more work than it can do.</param>
/// <param name="IsSlow">Whether it answers much later than its peers, so that it should lead no group.</param>
internal sealed record StrainNotice(bool IsBusy, bool IsSlow) : ControlMessage;

/// <summary>Asks a node for a <see cref="ProbeEcho"/>.</summary>
/// <param name="Lag">How late the sender has found the receiver's echoes; null until it has measured that.</param>
internal sealed record Probe(ulong Number, TimeSpan? Lag) : ControlMessage
{
    public static bool IsLag(TimeSpan? lag) => lag is null or { Ticks: >= 0 and < TimeSpan.TicksPerDay };

    public override bool IsValid() => IsLag(Lag);
}

/// <param name="Lag">
/// How late the sender's echoes are for both nodes that probe it; null until both have told it.
/// </param>
internal sealed record ProbeEcho(ulong Number, TimeSpan? Lag) : ControlMessage
{
    public override bool IsValid() => Probe.IsLag(Lag);
}
