using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Whether a node can take part in a recovery now.</summary>
internal enum SurveyStatus
{
    Ready,

    /// <summary>Ask again later.</summary>
    Busy,

    /// <summary>The recovery cannot go on until an administrator has done something.</summary>
    Refusing,

    /// <summary>The node's process is running, but its storage is gone.</summary>
    Lost,
}

/// <summary>
/// The report that a node supplies for a recovery: what its replicas hold, and what it knows about the cluster.
/// </summary>
/// <param name="Text">Why the node is not ready.</param>
/// <param name="Round">
/// A number that changes whenever the node accepts an order or restarts, so that it can detect stale orders.
/// </param>
internal sealed record NodeSurvey(FormationNode Node, SurveyStatus Status, string Text, ulong Round)
{
    public IReadOnlyList<GroupCopy> Copies { get; init; } = [];

    /// <summary>The groups whose replica here has failed.</summary>
    public IReadOnlyList<GroupId> Failed { get; init; } = [];

    public IReadOnlyList<FormationNode> Members { get; init; } = [];

    /// <summary>The members that this node currently hears from.</summary>
    public IReadOnlyList<FormationNode> Heard { get; init; } = [];

    public IReadOnlyList<FormationNode> Expelled { get; init; } = [];

    /// <summary>The rows in this node's copy of the meta group.</summary>
    public IReadOnlyList<MetaRow> Rows { get; init; } = [];

    /// <summary>
    /// The highest term, abort counter, replica id, or version of a descriptor that the node has seen.
    /// </summary>
    public ulong HighestCounter { get; init; }

    /// <summary>The highest group id that the node has seen.</summary>
    public uint HighestGroup { get; init; }

    /// <inheritdoc cref="IReplicaHost.Restore"/>
    public RestoreKnowledge? Restore { get; init; }
}

/// <summary>Describes the state that a replica would have after applying its whole log.</summary>
/// <param name="Origin">
/// The group whose replica holds the copy. This differs from the copy's own group if the copy comes from a split that
/// is in the log but not applied yet.
/// </param>
/// <param name="Descriptor">Unknown if the replica is still empty.</param>
internal sealed record GroupCopy(
    NodeName Node, GroupId Origin, ReplicaId Replica, GroupDescriptor Descriptor, EntryId Last)
{
    public GroupId Group => Descriptor.Group;

    public long Keys { get; init; }

    public long LastVersion { get; init; }

    public int OpenTransactions { get; init; }

    public MergeProgress Merges { get; init; }

    /// <summary>The other group in this group's unfinished merge.</summary>
    public GroupId MergePartner { get; init; }

    /// <summary>
    /// Whether this group's initial state exists only in the log of the group that it was split from.
    /// </summary>
    public bool NeedsParent { get; init; }

    public bool Leads { get; init; }

    /// <summary>Null unless it holds the restore's record.</summary>
    public RestoreRow? Restore { get; init; }

    /// <summary>The row that did not fit a patch, at which this copy ends; null if there is none.</summary>
    public byte[]? DamagedKey { get; init; }
}

/// <summary>A row of the meta group. A null value deletes it.</summary>
internal sealed record MetaRow(byte[] Key, byte[]? Value)
{
    public WriteOperation ToWrite() => new(Key, Value);
}
