using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Decides which replicas belong on a node, and tracks the current open instance of each. Thread-safe.
/// </summary>
internal sealed partial class OwnReplicas(
    StoreNode node, StoreNodeOptions options, ClusterRecord cluster, Lock nodeLock)
{
    // The replicas that should be open, and those that are. Guarded by the lock.
    private readonly SortedDictionary<GroupId, OwnReplica> _own = [];
    private readonly OpenReplicas _open = new();

    // The group whose stored state a recovery is replacing. Guarded by the lock.
    private GroupId? _rewritten;

    // The replicas that could not be opened because their data is damaged. Guarded by the lock.
    private readonly Dictionary<GroupId, ReplicaId> _damaged = [];

    // The latest pre-vote for each replica that belongs here and is not open. Guarded by the lock.
    private readonly Dictionary<GroupId, EarlyPreVote> _early = [];

    // False on a node that joined the cluster, until it has barred the replica ids that an earlier node of the same
    // name may have used.
    private volatile bool _mayCreate;

    // Whether this node, with its current disk, took part in forming the cluster.
    private volatile bool _wasThere;

    public IReadOnlyList<GroupId> Groups
    {
        get
        {
            lock (nodeLock) return [.. _own.Keys];
        }
    }

    public IReadOnlyList<Replica> Open
    {
        get
        {
            lock (nodeLock) return _open.All;
        }
    }

    public Replica? FindOpen(GroupId group)
    {
        lock (nodeLock) return _open.Find(group);
    }

    /// <summary>The replica of a group that belongs here, or null.</summary>
    public OwnReplica? FindOwn(GroupId group)
    {
        lock (nodeLock) return _own.GetValueOrDefault(group);
    }

    /// <summary>
    /// Finds this node's replicas: those from the cluster's formation that were not removed, and those added later.
    /// The caller holds the lock.
    /// </summary>
    public void FindOwnReplicas(FormationRecord record)
    {
        // A node that replaces a lost node of the same name does not have that node's votes or log entries, so it must
        // not take over that node's replicas.
        _wasThere = record.Nodes.Contains(new FormationNode(node.Name, node.Storage.StoreId));
        _mayCreate = _wasThere || options.Controller is null;
        IEnumerable<GroupDescriptor> formed = options.Controller is null
            ? record.Groups
            : record.Groups.Prepend(MetaGroup.FormedBy(record));
        foreach (GroupDescriptor group in formed)
        {
            foreach (ReplicaPlacement placement in group.Replicas)
            {
                if (_wasThere && placement.Node == node.Name
                    && node.Storage.FindReplica(group.Group).MayOpen(placement.Id))
                    _own[group.Group] = new OwnReplica(group.Group, placement.Id, group);
            }
        }
        foreach (StoredReplica stored in node.Storage.Replicas)
        {
            if (!stored.Replica.IsNone)
                _own.TryAdd(stored.Group, new OwnReplica(stored.Group, stored.Replica, Start: null));
        }
    }

    /// <inheritdoc cref="StoreNode.RetireReplicaAsync"/>
    public async Task RetireAsync(GroupId group, ReplicaId replica)
    {
        Replica? live;
        ValueTask retiring;
        lock (nodeLock)
        {
            if (_own.TryGetValue(group, out OwnReplica? own) && own.Id <= replica)
            {
                _own.Remove(group);
                _early.Remove(group);
                own.Base?.Dispose();
            }
            live = _open.Find(group);
            // This must start under the lock. Otherwise an incoming message could find the replica neither present nor
            // removed, and create it again.
            retiring = node.Storage.RetireReplicaAsync(group, replica);
        }
        if (live?.Id <= replica) live.Stop("it was removed from its group");
        await retiring;
        node.States.Delete(group, replica);
        lock (nodeLock)
        {
            if (live?.Id <= replica) _open.Remove(live);
        }
    }

    /// <summary>
    /// Called when a node that joined receives its first complete cluster map after starting. A node of the same name
    /// may have held replicas on an earlier disk, and leaders may still send to them. Recreating those replicas empty
    /// would lose their votes and acknowledged entries. So this method durably bars every replica id used so far,
    /// except the ids that groups have assigned to the current disk.
    /// </summary>
    /// <param name="merged">
    /// Groups that were merged into others. Their leftover replicas may still count a replica on the earlier disk as a
    /// member, and the log of the group that they were split from may still mention them.
    /// </param>
    /// <param name="nextGroup">
    /// The first unused group number. No group with this number or a higher one can have been on an earlier disk.
    /// </param>
    /// <exception cref="FencedException">The node stopped meanwhile.</exception>
    public async Task RuleOutEarlierReplicasAsync(
        IReadOnlyList<GroupDescriptor> groups, IReadOnlyList<MergedGroup> merged, uint nextGroup)
    {
        if (_mayCreate) return;
        var ruling = new List<Task>();
        lock (nodeLock)
        {
            foreach (GroupDescriptor group in groups)
            {
                if (group.Group == _rewritten || _own.ContainsKey(group.Group)) continue;
                ReplicaId here = group.Replicas.FirstOrDefault(replica => replica.Node == node.Name).Id;
                RuleOut(group.Group, new ReplicaId(here.IsNone ? group.HighestReplica.Value : here.Value - 1));
            }
            foreach (MergedGroup gone in merged)
                if (!_own.ContainsKey(gone.Group)) RuleOut(gone.Group, new ReplicaId(ulong.MaxValue));
        }
        foreach (Task one in ruling) await one;
        await cluster.RecordFirstNewGroupAsync(nextGroup);
        _mayCreate = true;

        void RuleOut(GroupId group, ReplicaId last)
        {
            if (last > node.Storage.FindReplica(group).Removed)
                ruling.Add(node.Storage.RetireReplicaAsync(group, last).AsTask());
        }
    }

    /// <summary>
    /// Whether a vote request may create an empty replica of the group here. That is safe only if no earlier disk of
    /// this node can have held the replica.
    /// </summary>
    public bool MayVoteFromNothing(GroupId group) =>
        _wasThere || (_mayCreate && cluster.Current.FirstNewGroup is { } first && group.Value >= first);

    /// <summary>
    /// Creates an empty replica, which waits for a snapshot. Does nothing if the group already has a replica here, or
    /// if this id was removed.
    /// </summary>
    public void Create(GroupId group, ReplicaId replica)
    {
        // The leader will send again.
        if (!_mayCreate) return;
        lock (nodeLock)
        {
            if (group == _rewritten || _own.ContainsKey(group) || !node.Storage.FindReplica(group).MayOpen(replica))
                return;
            _own[group] = new OwnReplica(group, replica, Start: null);
        }
        ReplicasLog.Created(node.Logger, node.Name, group, replica);
        options.ReplicaWanted?.Invoke(group);
    }

    /// <summary>Delivers a pre-vote once its replica is open. Drops it if that replica does not belong here.</summary>
    public void KeepUntilOpen(EarlyPreVote early)
    {
        GroupId group = early.Address.Group;
        Replica? live;
        lock (nodeLock)
        {
            live = _open.Find(group) is { StopReason: null } open ? open : null;
            if (live is null && _own.GetValueOrDefault(group)?.Id == early.Address.To) _early[group] = early;
        }
        if (live is not null) early.DeliverTo(live);
    }

    /// <inheritdoc cref="IReplicaHost.StartSplitOffReplica"/>
    public void StartSplitOffReplica(ReplicaId id, GroupStateSnapshot start, bool isBesideLeader)
    {
        GroupId group = start.Descriptor.Group;
        Replica? live;
        lock (nodeLock)
        {
            live = _open.Find(group);
            if (!NeedsBase(group, id, live))
            {
                start.Dispose();
                return;
            }
            _own.GetValueOrDefault(group)?.Base?.Dispose();
            _own[group] = new OwnReplica(group, id, Start: null, start, isBesideLeader);
        }
        // An instance that was opened without this state could only wait for a leader's snapshot.
        live?.Stop("it is restarting with the initial state from the split");
        ReplicasLog.Begins(node.Logger, node.Name, group, id, start.Descriptor);
        options.ReplicaWanted?.Invoke(group);
    }

    /// <summary>Opens an instance of a replica, and remembers whether its data is damaged.</summary>
    public async Task<Replica> OpenAsync(OwnReplica own, TaskScheduler scheduler)
    {
        try
        {
            Replica replica = await Replica.OpenAsync(node, own, scheduler);
            lock (nodeLock) _damaged.Remove(own.Group);
            return replica;
        }
        catch (Exception failure) when (failure is CorruptionException or InvalidDataException)
        {
            lock (nodeLock) _damaged[own.Group] = own.Id;
            throw;
        }
    }

    /// <summary>Whether a group's replica here has stopped for good, or cannot be opened.</summary>
    public bool HasFailed(GroupId group)
    {
        lock (nodeLock)
        {
            return _own.TryGetValue(group, out OwnReplica? own) && (_damaged.GetValueOrDefault(group) == own.Id
                || (_open.Find(group) is { Phase: ReplicaPhase.Failed } open && open.Id == own.Id));
        }
    }

    /// <summary>
    /// Keeps a replica closed while its stored state is replaced, then asks the host to open it. Calls must not
    /// overlap.
    /// </summary>
    public async Task RewriteAsync(GroupId group, ReplicaId id, Func<Task> rewrite)
    {
        OwnReplica? own;
        Replica? live;
        lock (nodeLock)
        {
            _rewritten = group;
            _damaged.Remove(group);
            _own.Remove(group, out own);
            live = _open.Find(group);
            if (live is not null) _open.Remove(live);
        }
        live?.Stop("its group is being recovered");
        try
        {
            await rewrite();
        }
        finally
        {
            lock (nodeLock)
            {
                _rewritten = null;
                if (node.Storage.FindReplica(group).MayOpen(id)) _own[group] = own ?? new OwnReplica(group, id, null);
                else own?.Base?.Dispose();
            }
            options.ReplicaWanted?.Invoke(group);
        }
    }

    /// <inheritdoc cref="IReplicaHost.IsSettled"/>
    public bool IsSettled(GroupId group, ReplicaId id)
    {
        StoredReplica stored = node.Storage.FindReplica(group);
        return !stored.MayOpen(id) || stored.Snapshot is not null;
    }

    /// <inheritdoc cref="IReplicaHost.ForgetBase"/>
    public void ForgetBase(GroupId group)
    {
        lock (nodeLock)
        {
            if (!_own.TryGetValue(group, out OwnReplica? own) || own.Base is null) return;
            _own[group] = own with { Base = null };
            if (!node.Faults.Has(FaultPoint.ViewLeftOpen)) own.Base.Dispose();
        }
    }

    /// <inheritdoc cref="IReplicaHost.ForkBase"/>
    public GroupState? ForkBase(GroupStateSnapshot start)
    {
        // The lock keeps the state from being released meanwhile.
        lock (nodeLock)
        {
            return _own.GetValueOrDefault(start.Descriptor.Group)?.Base == start
                ? GroupState.From(start, node.Faults) : null;
        }
    }

    /// <summary>
    /// Routes frames and callers to this instance instead of the previous one. False if a split supplied the replica's
    /// first state while it was opening; the caller must then open it again.
    /// </summary>
    public bool Adopt(Replica replica)
    {
        Replica? fenced;
        EarlyPreVote? early = null;
        bool missedBase;
        lock (nodeLock)
        {
            // Two openings can finish in either order; the later incarnation wins. A replica that was removed while
            // opening is dropped.
            bool isWanted = _own.TryGetValue(replica.Group, out OwnReplica? own) && own.Id == replica.Id;
            fenced = _open.Find(replica.Group);
            bool isYoungest = fenced is null || fenced.Incarnation < replica.Incarnation;
            missedBase = isWanted && isYoungest && own!.Base is not null && replica.Descriptor.IsUnknown;
            if (isWanted && isYoungest && !missedBase) _open.Set(replica);
            else fenced = replica;
            if (fenced != replica) _early.Remove(replica.Group, out early);
        }
        early?.DeliverTo(replica);
        if (fenced != replica) NoteAsleep(replica);
        // The host may reuse its tick timer for the next instance, so stopping this one must not pause the timer.
        else replica.Silence.SetTicking = null;
        // Storage has already fenced the losing instance. Stop it too, to end its ticks and answer its waiting callers.
        fenced?.Stop(missedBase
            ? "it is restarting with the initial state from its parent group"
            : "another instance of this replica was opened");
        return !missedBase;
    }

    /// <summary>Whether a split-off replica lacks its first state. The caller holds the lock.</summary>
    private bool NeedsBase(GroupId group, ReplicaId id, Replica? live)
    {
        bool resets = node.Faults.Has(FaultPoint.SplitReplayResetsChild);
        if (group == _rewritten || (IsSettled(group, id) && !resets)) return false;
        if (!_own.TryGetValue(group, out OwnReplica? own)) return true;
        // A newer replica of the group gets its state from a snapshot. This replica may also have a state already, or
        // will have one once it is open.
        bool hasState = own.Base is not null || live is { Descriptor.IsUnknown: false };
        return own.Id < id || (own.Id == id && (!hasState || resets));
    }
}
