using Orleans.Raft.Core;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <content>Disks that are set back to an earlier copy.</content>
internal sealed partial class FaultInjector
{
    /// <summary>
    /// Copies a node's disk while the node is down. The node restarts with its own disk, and gets the copy later.
    /// </summary>
    private bool SetDiskBack(Fault fault, Random random)
    {
        if (!MayLoseDisk() || PickStaying(random) is not { } victim) return false;
        Note(fault, $"{victim} dies, and a copy of its disk is made");
        StoreId store = _cluster.Nodes[victim].Storage.StoreId;
        _cluster.CrashNode(victim);
        SimulatedDisk copy = _cluster.Disks[victim].Clone(random.Next());
        In(TimeSpan.FromMilliseconds(100), () => StartIfDown(victim));
        In(fault.Lasting + TimeSpan.FromSeconds(2), () => PutBack(fault, victim, copy, store));
        return false; // The fault is counted later, when the node gets the copy.
    }

    private void PutBack(Fault fault, NodeName victim, SimulatedDisk copy, StoreId store)
    {
        if (!MayLoseDisk() || _leaving.Contains(victim) || !IsKnownToAll(victim, store))
        {
            Note(fault, $"{victim} keeps its disk");
            return;
        }
        Note(fault, $"{victim} dies and gets the copy back");
        Destroy(victim, fault);
        _cluster.Disks[victim] = copy;
        CalmDisk(victim);
        _loss.ExpectRefusal();
        // Restart before another node joins, because a new node cannot tell that the disk is an old copy.
        In(TimeSpan.FromMilliseconds(50), () => StartIfDown(victim));
        _outcomes.Count(fault.Kind);
    }

    /// <summary>Whether all other nodes have durably recorded the node's start after the copy was made.</summary>
    private bool IsKnownToAll(NodeName name, StoreId store)
    {
        if (!_cluster.IsFormed(name) || _cluster.Nodes[name] is not { Folders.Life: { } life } node) return false;
        // The node was replaced meanwhile. It is allowed to start from a copy of its former disk, because no member
        // would accept its messages.
        if (node.Storage.StoreId != store) return false;
        return _cluster.AllNames.All(other => other == name
            || (_cluster.IsFormed(other) && _cluster.Nodes[other].Folders.HasNoted(store, life)));
    }
}
