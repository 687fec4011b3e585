using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Whether a node can take part in a recovery now.</summary>
internal enum SurveyStatus
{
    Ready,

    /// <summary>Ask again later.</summary>
    Busy,

    /// <summary>The recovery cannot go on until an administrator has done something.</summary>
    Refusing,

    /// <summary>Its process runs, but its storage is gone.</summary>
    Lost,
}

/// <summary>A node's report, for a recovery, of its replicas and its knowledge of the cluster.</summary>
/// <param name="Text">Why it is not ready.</param>
/// <param name="Round">Changes with every order that the node takes, and with every start.</param>
internal sealed record NodeSurvey(FormationNode Node, SurveyStatus Status, string Text, ulong Round)
{
    public IReadOnlyList<GroupCopy> Copies { get; init; } = [];

    /// <summary>The groups whose replica here has failed.</summary>
    public IReadOnlyList<GroupId> Failed { get; init; } = [];

    public IReadOnlyList<FormationNode> Members { get; init; } = [];

    /// <summary>The members from which frames arrive.</summary>
    public IReadOnlyList<FormationNode> Heard { get; init; } = [];

    public IReadOnlyList<FormationNode> Expelled { get; init; } = [];

    /// <summary>The rows of its copy of the meta group.</summary>
    public IReadOnlyList<MetaRow> Rows { get; init; } = [];

    /// <summary>The highest term, epoch, replica id, or version of a descriptor that the node has seen.</summary>
    public ulong HighestCounter { get; init; }

    /// <summary>The highest group id that the node has seen.</summary>
    public uint HighestGroup { get; init; }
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

    public MergeMarks Merges { get; init; }

    /// <summary>The other group of its unfinished merge.</summary>
    public GroupId MergePartner { get; init; }

    /// <summary>Whether its first state is only in the log of the group that it was split from.</summary>
    public bool NeedsParent { get; init; }

    public bool Leads { get; init; }
}

/// <summary>A row of the meta group. A null value deletes it.</summary>
internal sealed record MetaRow(byte[] Key, byte[]? Value)
{
    public WriteOperation ToWrite() => new(Key, Value);
}
