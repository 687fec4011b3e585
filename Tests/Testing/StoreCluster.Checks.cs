using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Testing;

/// <content>The views of the cluster that checks use.</content>
internal sealed partial class StoreCluster
{
    // The nodes that are up, in the order of their names; null if the list must be rebuilt.
    private NodeLife[]? _up;

    /// <summary>
    /// The open replicas on nodes that have run any task since the last call, sorted by node. If a replica is open
    /// twice, only the younger, unfenced instance.
    /// </summary>
    public IEnumerable<(NodeName Node, Replica Replica)> TakeReplicasThatMayHaveChanged()
    {
        foreach (NodeLife life in _up ??= [.. Nodes.Keys.Select(name => _lives[name])])
        {
            if (!life.Lane.TakeHasRun()) continue;
            foreach (Replica replica in life.YoungestReplicas) yield return (life.Name, replica);
        }
    }

    public Replica? YoungestReplicaOf(NodeName name, GroupId group) =>
        _lives.GetValueOrDefault(name)?.FindYoungest(group);

    /// <summary>For each node whose storage was opened twice, the earlier process, if it is still running.</summary>
    public IEnumerable<(NodeName Name, StoreNode Node)> Earlier =>
        _earlier.Select(pair => (pair.Key, pair.Value.Node!));

    /// <summary>The open replicas in the earlier of the node's two processes.</summary>
    public IEnumerable<Replica> EarlierReplicasOf(NodeName name) => _earlier[name].YoungestReplicas;

    /// <summary>Like <see cref="YoungestReplicaOf"/>, for the earlier of the node's two processes.</summary>
    public Replica? EarlierReplicaOf(NodeName name, GroupId group) =>
        _earlier.GetValueOrDefault(name)?.FindYoungest(group);

    /// <summary>
    /// Names a node that has more open rows and views than running replicas; null if there is none. That is normal only
    /// during snapshots, splits, backups and comparisons.
    /// </summary>
    public string? FindOpenViews() => Nodes.Values
        .Select(node => (node.Name, Open: node.States.Owners.Count - node.Replicas.Count(r => r.StopReason is null)
            + (node.States.Engine?.Engine is SimulatedRowEngine engine ? engine.OpenReaders : 0)))
        .Where(node => node.Open > 0).Select(node => $"{node.Name} has {node.Open} open").FirstOrDefault();
}
