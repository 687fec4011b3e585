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
        return false; // It counts when the node has the copy.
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
        // This must happen before another node joins, because a new node cannot recognize the copy.
        In(TimeSpan.FromMilliseconds(50), () => StartIfDown(victim));
        _outcomes.Count(fault.Kind);
    }

    /// <summary>Whether all other nodes have durably recorded the node's start after the copy was made.</summary>
    private bool IsKnownToAll(NodeName name, StoreId store)
    {
        if (!_cluster.IsFormed(name) || _cluster.Nodes[name] is not { Folders.Life: { } life } node) return false;
        // The node was replaced meanwhile. Its former disk may start, because no member accepts its messages.
        if (node.Storage.StoreId != store) return false;
        return _cluster.AllNames.All(other => other == name
            || (_cluster.IsFormed(other) && _cluster.Nodes[other].Folders.HasNoted(store, life)));
    }
}
