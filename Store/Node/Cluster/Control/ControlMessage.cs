using System.Text.Json.Serialization;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// A message between nodes and the controller. It is never retransmitted; if it is lost, the node's next report shows
/// that.
/// </summary>
/// <remarks>
/// The names of kinds and members are on the wire (<see cref="ControlJson"/>). To add a member, declare it as nullable,
/// or with a type whose default means "not told": that is what it holds if the sender is older. A new kind of message
/// needs a new feature level, unless an older receiver may drop it.
/// </remarks>
[JsonDerivedType(typeof(NodeReport), "NodeReport")]
[JsonDerivedType(typeof(Orders), "Orders")]
[JsonDerivedType(typeof(Redirect), "Redirect")]
[JsonDerivedType(typeof(Dismissal), "Dismissal")]
[JsonDerivedType(typeof(MergePart), "MergePart")]
[JsonDerivedType(typeof(MergeChanges), "MergeChanges")]
[JsonDerivedType(typeof(MergeReply), "MergeReply")]
[JsonDerivedType(typeof(StepsCall), "StepsCall")]
[JsonDerivedType(typeof(StepsReply), "StepsReply")]
[JsonDerivedType(typeof(Introduction), "Introduction")]
[JsonDerivedType(typeof(Newcomer), "Newcomer")]
[JsonDerivedType(typeof(SpaceNotice), "SpaceNotice")]
[JsonDerivedType(typeof(RecoveryMessage), "RecoveryMessage")]
[JsonDerivedType(typeof(NodeNotice), "NodeNotice")]
[JsonDerivedType(typeof(Outlook), "Outlook")]
[JsonDerivedType(typeof(StrainNotice), "StrainNotice")]
[JsonDerivedType(typeof(Probe), "Probe")]
[JsonDerivedType(typeof(ProbeEcho), "ProbeEcho")]
internal abstract record ControlMessage
{
    /// <summary>Whether a message that has arrived keeps the rules that its types cannot express.</summary>
    public virtual bool IsValid() => true;
}

/// <summary>A node's report on itself and on the groups that it leads.</summary>
/// <param name="Boot">Changes with every start of the node.</param>
/// <param name="Number">Counts the reports since the node started.</param>
/// <param name="Map">The revision of the cluster map that the node has.</param>
/// <param name="IsFull">Whether the report lists all groups that the node leads, or only those that changed.</param>
/// <param name="Left">Groups that the node reported earlier and no longer leads.</param>
/// <param name="Unready">
/// The node's replicas that cannot lead now: those that know no leader, including empty and failed ones, those that
/// have much of their log left to apply, and those of merged groups.
/// </param>
/// <param name="Joining">Nodes that have asked this node to let them join.</param>
internal sealed record NodeReport(ulong Boot, ulong Number, MapRevision Map, string Zone, bool IsFull,
    IReadOnlyList<GroupReport> Groups, IReadOnlyList<GroupId> Left, IReadOnlyList<ReplicaSighting> Unready,
    IReadOnlyList<FormationNode> Joining) : ControlMessage
{
    /// <summary>The merges that this node was ordered to run but that cannot succeed, each with the reason.</summary>
    public IReadOnlyList<MergeTrouble> MergeTroubles { get; init; } = [];

    /// <summary>The highest <see cref="FeatureLevel"/> that the node knows.</summary>
    public int Level { get; init; }

    /// <summary>Where the node keeps its rows; null in an <see cref="OldControlFrame"/>.</summary>
    public StoreEngine? Engine { get; init; }

    public override bool IsValid() => Level >= 0 && Groups.All(group => group is { Bytes: >= 0, Keys: >= 0 });
}

internal readonly record struct MergeTrouble(MergeId Merge, string Reason);

/// <summary>A group that was merged into another and no longer exists. Its id is never reused.</summary>
internal readonly record struct MergedGroup(GroupId Group, GroupId Into);

/// <summary>A replica and the version of the configuration that it knows, or 0 if it knows none.</summary>
internal readonly record struct ReplicaSighting(GroupId Group, ReplicaId Replica, ulong ConfigVersion);

/// <summary>A revision of the cluster map. Revisions from different controllers cannot be compared.</summary>
internal readonly record struct MapRevision(Term Controller, ulong Number);

/// <summary>The controller's answer to a report: changes to the cluster map, and orders.</summary>
/// <param name="Controller">The controller's term in the meta group. Nodes ignore older controllers.</param>
/// <param name="Boot">
/// Together with <paramref name="Number"/>, acknowledges all of the node's reports up to the one with these values. The
/// number is 0 if the controller needs a full report.
/// </param>
/// <param name="Since">The message holds the map's changes after this revision; 0 means the whole map.</param>
/// <param name="Revision">The map's revision after these changes.</param>
/// <param name="Groups">The changed groups, which may include the meta group.</param>
/// <param name="ToDo">The orders: the decisions that the node is to carry out.</param>
internal sealed record Orders(Term Controller, ulong Boot, ulong Number, ulong Since, ulong Revision,
    IReadOnlyList<NodeRow> Nodes, IReadOnlyList<GroupDescriptor> Groups, IReadOnlyList<Decision> ToDo)
    : ControlMessage
{
    /// <summary>Groups that were removed from the cluster map because they were merged into others.</summary>
    public IReadOnlyList<MergedGroup> Merged { get; init; } = [];

    /// <summary>The next group id. It is higher than every id used so far.</summary>
    public uint NextGroup { get; init; }

    /// <summary>
    /// The cluster's <see cref="FeatureLevel"/>; -1 while the controller is finding it out. Null only in
    /// an <see cref="OldControlFrame"/>.
    /// </summary>
    public int? Level { get; init; }

    public override bool IsValid() => Level is null or >= -1 && Nodes.All(node => Enum.IsDefined(node.Intent));
}

/// <summary>Tells a node that the sender is not the controller, and where to ask instead.</summary>
/// <param name="Leader">Where the meta group's leader is believed to be; null if unknown.</param>
/// <param name="Meta">The meta group as the sender knows it.</param>
internal sealed record Redirect(NodeName? Leader, GroupDescriptor Meta) : ControlMessage;

/// <summary>
/// Tells a node that it was removed from the cluster and that no group needs it any more. Any node that knows this may
/// send it.
/// </summary>
/// <param name="ToDo">Orders to delete the node's replicas.</param>
internal sealed record Dismissal(IReadOnlyList<Decision> ToDo) : ControlMessage;

/// <summary>
/// A chunk of a frozen source's content, sent from its leader's node to the node of the target's leader.
/// </summary>
internal sealed record MergePart(GroupId Target, MergeChunk Chunk) : ControlMessage
{
    public override bool IsValid() =>
        Chunk is { OffsetBytes: >= 0, TotalBytes: >= 0, Data.Length: <= MergeContent.MaxChunkBytes };
}

/// <summary>Goes before the first <see cref="MergePart"/>. It has no answer.</summary>
/// <param name="Content">See <see cref="NoteKind.MergedChanges"/>.</param>
internal sealed record MergeChanges(GroupId Target, MergeId Merge, ReadOnlyMemory<byte> Content) : ControlMessage
{
    public override bool IsValid() => Content.Length <= 2 * MergeContent.MaxChunkBytes;
}

/// <summary>The target's response to a chunk.</summary>
internal enum MergeReplyStatus : byte
{
    /// <summary>The target wants the chunk at <see cref="MergeReply.NextOffsetBytes"/>.</summary>
    Wanted = 0,

    /// <summary>The target wants no more: it has taken over the source or abandoned the merge.</summary>
    Over = 1,

    /// <summary>The target cannot take over the source. The text says why.</summary>
    Refused = 2,

    /// <summary>This node cannot take the chunk now. The next order says where to send it.</summary>
    Elsewhere = 3,
}

/// <summary>The answer to a <see cref="MergePart"/>.</summary>
internal sealed record MergeReply(MergeId Merge, MergeReplyStatus Status, long NextOffsetBytes, string Text)
    : ControlMessage
{
    public override bool IsValid() => Enum.IsDefined(Status) && NextOffsetBytes >= 0;
}
