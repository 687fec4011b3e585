using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Makes a node of the meta group known to the members that were away when it joined. Members learn of new nodes from the
/// controller, but its election can need the votes of the new node and of such a member. Thread-safe.
/// </summary>
/// <remarks>
/// The controller's next map replaces what a node has learned here. Until then, it may list a disk that has been
/// removed, as any node that was away does. That is safe, because no two disks share a replica id.
/// </remarks>
internal sealed class MissedJoins(StoreNode node)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();

    // The latest replica that each name has announced. A disk that replaces another one gets a higher id.
    private readonly Dictionary<NodeName, ReplicaId> _announced = [];
    private TimeSpan? _announceAt;

    /// <summary>Announces this node to the silent members. A member sends nothing to a node that it does not know.</summary>
    public void Tick(NodeControl control, TimeSpan now)
    {
        lock (_lock)
        {
            if (now < (_announceAt ??= now + Interval)) return;
            _announceAt = now + Interval;
        }
        FormationRecord record = node.Formation;
        if (record.Nodes.Any(founder => founder.Store == node.Storage.StoreId) || node.Faults.Has(FaultPoint.NewcomerStaysUnknown)) return;
        // An id that is not committed yet could still be given to another disk.
        if (node.Find(GroupId.Meta) is not { StopReason: null } own
            || !own.Descriptor.Replicas.Any(replica => replica.Id == own.Id && replica.Node == node.Name)) return;
        var self = new Newcomer(node.Name, own.Id, (ulong)record.Expelled.Count);
        foreach ((NodeName member, _) in record.Members)
            if (member != node.Name && !node.Liveness.Hears(member)) control.Send(member, self);
    }

    /// <summary>Takes note of an announcement. True if the caller must make its sender a member.</summary>
    /// <param name="meta">The latest descriptor of the meta group that this node knows.</param>
    public bool TryAccept(in FrameHeader header, Newcomer newcomer, FormationRecord record, GroupDescriptor meta)
    {
        if (header.Cluster != record.Cluster || header.To != node.Storage.StoreId || newcomer.Name == node.Name) return false;
        StoreId store = header.From;
        if (record.Members.Concat(record.Expelled).Any(known => known.Store == store)) return false;
        // A recovery cannot expel a lost node that no survivor knew. Such a node has missed the expulsion of the others.
        if (newcomer.ExpelledCount < (ulong)record.Expelled.Count || meta.HasLeft(newcomer.Replica, newcomer.Name)) return false;
        lock (_lock)
        {
            if (newcomer.Replica < _announced.GetValueOrDefault(newcomer.Name)) return false;
            _announced[newcomer.Name] = newcomer.Replica;
        }
        ControlLog.JoinMissed(node.Logger, node.Name, newcomer.Name, store);
        return true;
    }
}
