using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Knows the engine's spaces, who holds each, and which may be deleted. The node's log alone decides which space is a
/// replica's state: the one that its recorded snapshot file names. Thread-safe.
/// </summary>
internal sealed class SpaceCatalog(FaultPoints faults)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<GroupId, List<RowSpace>> _groups = [];

    // The spaces without a lease, by id.
    private readonly SortedDictionary<ulong, RowSpace> _loose = [];
    private ulong _lastId;

    public bool IsEmpty
    {
        get
        {
            lock (_lock) return _groups.Count == 0;
        }
    }

    public RowSpace[] All
    {
        get
        {
            lock (_lock) return [.. _groups.Values.SelectMany(spaces => spaces)];
        }
    }

    public bool HasInstallation
    {
        get
        {
            lock (_lock) return _groups.Values.Any(all => all.Exists(space => space.Lease?.IsForInstallation == true));
        }
    }

    /// <summary>Adds a space that the engine held when it was opened.</summary>
    /// <param name="stored">What the log holds of the space's group.</param>
    public void Recover(RowSpace space, StoredReplica stored)
    {
        lock (_lock)
        {
            // Until the replica is opened, its file may name any of its spaces.
            space.File = stored.Replica == space.Replica ? stored.Snapshot : null;
            Add(space);
        }
    }

    /// <summary>Leases a new space. Nothing is written yet.</summary>
    /// <param name="isForInstallation">
    /// If true, the group's earlier installations end. Two of them may be of the same snapshot, and the log records
    /// the file that was finished last.
    /// </param>
    public SpaceLease Create(IReplicaStorage storage, bool isForInstallation)
    {
        lock (_lock)
        {
            if (isForInstallation && storage.IsCurrent)
                foreach (RowSpace other in Of(storage.Group).Where(other => other.Lease?.IsForInstallation == true))
                    EndLease(other);
            var space = new RowSpace(_lastId + 1, storage.Group, storage.Replica);
            Add(space);
            SpaceLease lease = Lease(space);
            lease.IsForInstallation = isForInstallation;
            return lease;
        }
    }

    /// <summary>Completes when the work that is under way on a group's spaces has ended.</summary>
    public async Task WaitForWorkAsync(GroupId group)
    {
        Task[] work;
        lock (_lock) work = [.. Of(group).Select(space => space.Work)];
        foreach (Task one in work) await one;
    }

    /// <summary>
    /// Takes a group's spaces from earlier instances of its replica, and gives up all but the recorded one.
    /// </summary>
    /// <param name="recorded">The space that the replica's file names; null if the file holds the rows itself.</param>
    /// <returns>The lease of that space; null if there is no such space.</returns>
    /// <exception cref="FencedException">The replica was opened again meanwhile.</exception>
    public async Task<SpaceLease?> TakeOverAsync(IReplicaStorage storage, SnapshotFile file, ulong? recorded)
    {
        lock (_lock)
        {
            RequireCurrent(storage);
            Of(storage.Group).ForEach(EndLease);
        }
        await WaitForWorkAsync(storage.Group);
        lock (_lock)
        {
            RequireCurrent(storage);
            foreach (RowSpace space in Of(storage.Group))
                space.File = space.Id == recorded && space.Replica == storage.Replica ? file : null;
            return Of(storage.Group).Find(space => space.File is not null) is { } own ? Lease(own) : null;
        }
    }

    /// <summary>Gives up the spaces of replicas whose removal is durable.</summary>
    public async Task RetireAsync(GroupId group, ReplicaId replica)
    {
        lock (_lock) Of(group).FindAll(space => space.Replica <= replica).ForEach(EndLease);
        await WaitForWorkAsync(group);
        lock (_lock) Of(group).FindAll(space => space.Replica <= replica).ForEach(space => space.File = null);
    }

    /// <summary>The spaces that can be deleted. They stay so.</summary>
    public List<RowSpace> FindOutdated(INodeStorage storage)
    {
        RowSpace[] loose;
        lock (_lock) loose = [.. _loose.Values];
        List<RowSpace> outdated = [];
        foreach (RowSpace space in loose)
        {
            // An earlier snapshot than the present one only makes fewer spaces outdated.
            SnapshotFile? recorded = storage.FindReplica(space.Group).Snapshot;
            lock (_lock)
            {
                bool isOutdated = space.IsOutdatedBy(recorded) || faults.Has(FaultPoint.RecordedRowsDeleted);
                if (space.Lease is not null || !space.Work.IsCompleted || !isOutdated) continue;
                space.File = null;
                outdated.Add(space);
            }
        }
        return outdated;
    }

    /// <summary>Forgets a space that was deleted.</summary>
    public void Remove(RowSpace space)
    {
        lock (_lock)
        {
            _loose.Remove(space.Id);
            List<RowSpace> all = Of(space.Group);
            if (all.Remove(space) && all.Count == 0) _groups.Remove(space.Group);
        }
    }

    /// <inheritdoc cref="SpaceLease.WriteAsync"/>
    public async Task<SnapshotFile?> WriteAsync(SpaceLease lease, Func<Task<SnapshotFile?>> work)
    {
        SnapshotFile? file = null;
        await RunInTurnAsync(lease, isWriting: true, async () =>
        {
            file = await work();
            lock (_lock) lease.Space.File = file ?? lease.Space.File;
        });
        return file;
    }

    /// <summary>Runs work that only moves large values. It takes turns with the work that writes rows.</summary>
    public Task CollectAsync(SpaceLease lease, Func<Task> work) => RunInTurnAsync(lease, isWriting: false, work);

    public void EndLeases()
    {
        lock (_lock)
            foreach (List<RowSpace> spaces in _groups.Values) spaces.ForEach(EndLease);
    }

    public void Release(SpaceLease lease)
    {
        lock (_lock)
        {
            if (lease.Space.Lease == lease) EndLease(lease.Space);
        }
    }

    private static void RequireCurrent(IReplicaStorage storage)
    {
        if (!storage.IsCurrent)
            throw new FencedException($"{storage.Group} {storage.Replica} was opened again or removed.");
    }

    private async Task RunInTurnAsync(SpaceLease lease, bool isWriting, Func<Task> work)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        RowSpace space = lease.Space;
        Task earlier;
        lock (_lock)
        {
            lease.Require();
            Invariant.Require(!(isWriting && space.IsWritten), "cannot write to a space twice at once");
            (earlier, space.Work) = (space.Work, ended.Task);
            space.IsWritten |= isWriting;
            space.IsCollected |= !isWriting;
        }
        try
        {
            await earlier;
            await work();
        }
        finally
        {
            lock (_lock)
            {
                if (isWriting) space.IsWritten = false;
                else space.IsCollected = false;
            }
            ended.SetResult();
        }
    }

    private List<RowSpace> Of(GroupId group) => _groups.GetValueOrDefault(group) ?? [];

    private void Add(RowSpace space)
    {
        (_groups[space.Group] = Of(space.Group)).Add(space);
        _loose[space.Id] = space;
        _lastId = Math.Max(_lastId, space.Id);
    }

    private SpaceLease Lease(RowSpace space)
    {
        _loose.Remove(space.Id);
        return space.Lease = new SpaceLease(this, space);
    }

    private void EndLease(RowSpace space)
    {
        space.Lease?.End();
        space.Lease = null;
        _loose[space.Id] = space;
    }
}
