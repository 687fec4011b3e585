using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Tracks this node's replicas of the groups that were split off from this group. On disk, their initial state exists
/// only in this replica's log. Until they have snapshots of their own, this replica therefore must not compact its log,
/// install a snapshot from its leader, or delete itself. Used only within the replica's turn.
/// </summary>
internal sealed class SplitOffReplicas(Replica replica)
{
    // The replicas started here that may still need this replica's log.
    private readonly List<(GroupId Group, ReplicaId Id)> _started = [];
    private readonly Queue<GroupStateSnapshot> _toStart = new();

    /// <summary>
    /// Called when an entry has split off a group. Persists the commit index before the new replica starts, so that the
    /// split is certain to be applied again after a restart.
    /// </summary>
    public void Add(GroupStateSnapshot start)
    {
        _toStart.Enqueue(start);
        replica.Core.PersistCommit();
    }

    /// <summary>
    /// Starts the new replicas. This turn's writes are already queued in the node's log, so they precede anything that
    /// the new replicas write.
    /// </summary>
    public void Start()
    {
        while (_toStart.TryDequeue(out GroupStateSnapshot? start))
        {
            // The new group gets no replica here if this replica is not a member of the parent group. That happens if
            // this replica was added after the split, was created by mistake, or is about to leave.
            if (ReplicaHere(start.Descriptor) is not { } id)
            {
                start.Dispose();
                continue;
            }
            GroupId group = start.Descriptor.Group;
            if (!replica.Host.IsSettled(group, id)) _started.Add((group, id));
            replica.Host.StartSplitOffReplica(id, start, replica.Core.Role == Role.Leader);
        }
    }

    /// <summary>Releases the first states of replicas that were not started, because this one has stopped.</summary>
    public void Stop()
    {
        while (_toStart.TryDequeue(out GroupStateSnapshot? start)) start.Dispose();
    }

    /// <summary>Whether a split-off replica's first state is, or may be, only in this replica's log.</summary>
    public bool NeedThisLog() => NeedAppliedEntries() || (replica.Core.LastApplied < replica.Core.CommitIndex
        && !replica.Faults.Has(FaultPoint.ParentCompactedBeforeChildDurable));

    /// <summary>Whether such a state is only in the entries that this replica has applied.</summary>
    public bool NeedAppliedEntries()
    {
        if (_started.Count > 0) _started.RemoveAll(started => replica.Host.IsSettled(started.Group, started.Id));
        return (_started.Count > 0 || _toStart.Count > 0)
            && !replica.Faults.Has(FaultPoint.ParentCompactedBeforeChildDurable);
    }

    private ReplicaId? ReplicaHere(GroupDescriptor group)
    {
        foreach (ReplicaPlacement placement in group.Replicas)
            if (placement.Node == replica.Host.Name) return placement.Id;
        return null;
    }
}
