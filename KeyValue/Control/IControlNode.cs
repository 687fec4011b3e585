using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>The services that a node provides to its controller and its agent.</summary>
internal interface IControlNode
{
    NodeName Name { get; }

    string Zone { get; }

    FormationRecord Formation { get; }

    FaultPoints Faults { get; }

    /// <summary>The time on the node's monotonic clock.</summary>
    TimeSpan Now { get; }

    /// <summary>The term in which this node's replica leads the meta group; null while it does not.</summary>
    Term? MetaTerm { get; }

    /// <summary>The meta group as this node's replica of it knows it; null without one.</summary>
    GroupDescriptor? Meta { get; }

    /// <summary>
    /// The latest descriptor of the meta group that this node has seen, even if it has no replica of it.
    /// </summary>
    GroupDescriptor KnownMeta { get; }

    /// <summary>The node whose replica leads the meta group, as this node's replica of it believes; null if
    /// unknown.</summary>
    NodeName? MetaLeader { get; }

    /// <summary>
    /// Reads all rows of the meta group linearizably; null if this node no longer leads it or the read times out.
    /// </summary>
    Task<IReadOnlyList<KeyValueEntry>?> ReadRowsAsync();

    /// <summary>Asks the other members of the meta group whether this node's replica still leads them, as before a
    /// read; false if they do not say so in time.</summary>
    Task<bool> ConfirmMetaAsync();

    /// <summary>Writes rows atomically; false unless the write is known to have succeeded.</summary>
    Task<bool> WriteRowsAsync(IReadOnlyList<WriteOperation> rows);

    /// <summary>Sends at most once.</summary>
    void Send(NodeName to, ControlMessage message);

    /// <summary>Starts work on the node's scheduler.</summary>
    void Start(Func<Task> work);

    /// <summary>Reports on the groups that this node leads.</summary>
    IReadOnlyList<GroupReport> LedGroups();

    /// <summary>Replicas here that know no leader, and those of groups that are merged into others.</summary>
    IReadOnlyList<ReplicaSighting> LeaderlessReplicas();

    /// <summary>Why merges that were ordered here cannot go on.</summary>
    IReadOnlyList<MergeTrouble> MergeTroubles();

    /// <summary>Nodes that have asked this node to let them join.</summary>
    IReadOnlyList<FormationNode> Joining();

    /// <summary>Carries out an order if it still applies, and describes the outcome.</summary>
    Task<string> ObeyAsync(Order order);

    /// <summary>Records that this node was removed from the cluster and that no group needs it any more.</summary>
    void NoteDismissed(NodeName from);

    /// <summary>The highest <see cref="FeatureLevel"/> that this node knows.</summary>
    int KnownLevel { get; }

    /// <summary>Records the cluster's level, which is -1 if it is not known yet.</summary>
    void LearnLevel(int level);

    /// <summary>Applies changes to the cluster map.</summary>
    /// <param name="isWhole">Whether the orders hold the whole map.</param>
    void Learn(Orders orders, bool isWhole);
}
