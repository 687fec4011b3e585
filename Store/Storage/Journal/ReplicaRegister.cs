using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// Tracks, for each group, which replica is stored, which replicas were removed, and which handle is valid. Queued
/// requests take effect here before they are durable, because any new request will be written after them. Used under
/// the journal's lock.
/// </summary>
internal sealed class ReplicaRegister(FaultPoints faults)
{
    private readonly SortedDictionary<GroupId, ReplicaStorage> _handles = [];
    private readonly Dictionary<GroupId, (ReplicaId Replica, ReplicaId Removed)> _identities = [];

    public IReadOnlyCollection<ReplicaStorage> Handles => _handles.Values;

    /// <summary>The id of the group's stored replica, and the highest id among its removed replicas.</summary>
    public (ReplicaId Replica, ReplicaId Removed) IdentityOf(GroupId group) => _identities.GetValueOrDefault(group);

    /// <summary>Records a group's stored replica ids when the storage is opened.</summary>
    public void Recover(GroupId group, ReplicaId replica, ReplicaId removed) => _identities[group] = (replica, removed);

    /// <summary>Makes a handle the only valid one of its group; an older one is fenced.</summary>
    /// <exception cref="ReplicaRefusedException">That replica was removed, or another one's state is stored. Nothing
    /// was changed.</exception>
    public void Open(ReplicaStorage handle)
    {
        (GroupId group, ReplicaId id) = (handle.Group, handle.Replica);
        (ReplicaId stored, ReplicaId removed) = IdentityOf(group);
        if (id <= removed && !faults.Has(FaultPoint.RemovedReplicaOpened))
            throw new ReplicaRefusedException($"{group} {id} was removed from this node, which never opens it again.");
        if (!stored.IsNone && stored != id)
            throw new ReplicaRefusedException($"{group} {id} cannot be opened: this node still stores {stored}. "
                + "It must be removed first.");
        _identities[group] = (id, removed);
        if (_handles.TryGetValue(group, out ReplicaStorage? older) && !faults.Has(FaultPoint.FencedInstanceWrites))
            older.Fence();
        _handles[group] = handle;
    }

    /// <summary>
    /// Permanently removes a replica and all replicas of its group with a lower id, and fences their handle.
    /// </summary>
    public void Retire(GroupId group, ReplicaId id)
    {
        (ReplicaId stored, ReplicaId removed) = IdentityOf(group);
        if (stored <= id)
        {
            if (_handles.Remove(group, out ReplicaStorage? handle)) handle.Fence();
            stored = ReplicaId.None;
        }
        _identities[group] = (stored, removed > id ? removed : id);
    }
}
