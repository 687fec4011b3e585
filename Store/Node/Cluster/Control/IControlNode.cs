using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The services that a node provides to its controller and its agent.</summary>
internal interface IControlNode
{
    NodeName Name { get; }

    string Zone { get; }

    FormationRecord Formation { get; }

    FaultPoints Faults { get; }

    /// <summary>The time on the node's monotonic clock.</summary>
    TimeSpan Now { get; }

    /// <summary>Where this node keeps its rows.</summary>
    StoreEngine Engine => StoreEngine.Memory;

    /// <summary>The term in which this node's replica leads the meta group; null while it does not.</summary>
    Term? MetaTerm { get; }

    /// <summary>The meta group's descriptor according to the local meta replica; null if this node has none.</summary>
    GroupDescriptor? Meta { get; }

    /// <summary>
    /// The latest descriptor of the meta group that this node has seen, even if it has no replica of it.
    /// </summary>
    GroupDescriptor KnownMeta { get; }

    /// <summary>The node that leads the meta group according to the local meta replica; null if unknown.</summary>
    NodeName? MetaLeader { get; }

    /// <summary>
    /// Reads all rows of the meta group linearizably; null if this node no longer leads it or the read times out.
    /// </summary>
    Task<IReadOnlyList<KeyValueEntry>?> ReadRowsAsync();

    /// <summary>
    /// Confirms with the other members that this node still leads the meta group, as for a linearizable read. Returns
    /// false if they do not confirm in time.
    /// </summary>
    Task<bool> ConfirmMetaAsync();

    /// <summary>Writes rows atomically; false unless the write is known to have succeeded.</summary>
    Task<bool> WriteRowsAsync(IReadOnlyList<WriteOperation> rows);

    /// <summary>Whether a node has said that it answers much later than its peers.</summary>
    bool IsSlow(NodeName node);

    /// <summary>Sends a message without retrying; it may be lost.</summary>
    void Send(NodeName to, ControlMessage message);

    /// <summary>Starts work on the node's scheduler.</summary>
    void Start(Func<Task> work);

    /// <summary>Reports on the groups that this node leads.</summary>
    IReadOnlyList<GroupReport> LedGroups();

    /// <summary>The local replicas for <see cref="NodeReport.Unready"/>.</summary>
    IReadOnlyList<ReplicaSighting> UnreadyReplicas();

    /// <summary>The merges that this node was ordered to run but that cannot succeed, each with the reason.</summary>
    IReadOnlyList<MergeTrouble> MergeTroubles();

    /// <summary>Nodes that have asked this node to let them join.</summary>
    IReadOnlyList<FormationNode> Joining();

    /// <summary>Carries out an order if it still applies, and describes the outcome.</summary>
    Task<string> ObeyAsync(Decision order);

    /// <summary>Records that this node was removed from the cluster and that no group needs it any more.</summary>
    void NoteDismissed(NodeName from);

    /// <summary>The highest <see cref="FeatureLevel"/> that this node knows.</summary>
    int KnownLevel { get; }

    /// <summary>Records the cluster's feature level, which is -1 if it is not known yet.</summary>
    void LearnLevel(int level);

    /// <summary>Applies changes to the cluster map.</summary>
    /// <param name="isWhole">Whether the orders hold the whole map.</param>
    void Learn(Orders orders, bool isWhole);
}
