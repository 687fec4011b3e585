using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// Tracks the snapshots of a node, on a disk or in a database, and their readers. A snapshot is "finished" once it is
/// fully written, and "recorded" once the journal refers to it as its group's current snapshot. A snapshot is removed
/// when it is no longer needed and has no readers.
/// </summary>
internal abstract class SnapshotRegister
{
    // Guarded by the lock.
    private readonly SortedDictionary<GroupId, List<Kept>> _kept = [];
    private readonly Dictionary<GroupId, ReplicaId> _removed = [];

    /// <summary>A finished snapshot.</summary>
    protected sealed class Kept(SnapshotFile file)
    {
        public SnapshotFile File => file;

        /// <summary>
        /// Whether this snapshot is recorded in the journal. Invariant: true for at most one snapshot of a group.
        /// </summary>
        public bool IsRecorded { get; set; }

        public int Readers { get; set; }
    }

    /// <summary>The number of snapshots recorded in the journal.</summary>
    public int RecordedCount
    {
        get
        {
            lock (Sync) return _kept.Values.Sum(all => all.Count(kept => kept.IsRecorded));
        }
    }

    /// <summary>Guards the state of this class and of derived classes.</summary>
    protected Lock Sync { get; } = new();

    /// <summary>The group's recorded snapshot; null if there is none.</summary>
    public SnapshotFile? RecordedOf(GroupId group)
    {
        lock (Sync) return KeptOf(group).Find(kept => kept.IsRecorded)?.File;
    }

    /// <summary>The finished snapshot that ends with the given entry; null if there is none.</summary>
    public SnapshotFile? FindFinished(GroupId group, EntryId last)
    {
        lock (Sync) return KeptOf(group).FindLast(kept => kept.File.Last == last)?.File;
    }

    public bool IsFinished(SnapshotFile file)
    {
        lock (Sync) return KeptOf(file.Group).Exists(kept => kept.File == file);
    }

    /// <summary>
    /// Whether this snapshot or a newer one is recorded, or its replica was removed. Another snapshot of the same entry
    /// is not superseded, because <see cref="IReplicaStorage.ReplaceSnapshotAsync"/> may record it.
    /// </summary>
    public bool IsSuperseded(SnapshotFile file)
    {
        lock (Sync)
        {
            if (file.Replica <= _removed.GetValueOrDefault(file.Group)) return true;
            return RecordedOf(file.Group) is { } recorded
                && (recorded.Last.Index > file.Last.Index || recorded == file);
        }
    }

    /// <summary>
    /// Called once the journal has durably recorded this snapshot. Releases the previously recorded snapshot and all
    /// older ones.
    /// </summary>
    public void Recorded(SnapshotFile file)
    {
        List<Kept> unneeded;
        lock (Sync)
        {
            List<Kept> all = KeptOf(file.Group);
            // A snapshot that ends with the same entry is kept: a write in the queue may install it.
            unneeded = all.FindAll(kept =>
                kept.File != file && (kept.IsRecorded || kept.File.Last.Index < file.Last.Index));
            all.RemoveAll(unneeded.Contains);
            foreach (Kept kept in all) kept.IsRecorded = kept.File == file;
            unneeded.RemoveAll(kept => kept.Readers > 0);
        }
        foreach (Kept kept in unneeded) Remove(kept.File);
    }

    /// <summary>Called once the removal of these replicas is durable. Releases their snapshots.</summary>
    public void Retire(GroupId group, ReplicaId removed)
    {
        List<Kept> unread;
        lock (Sync)
        {
            _removed[group] = removed > _removed.GetValueOrDefault(group) ? removed : _removed[group];
            unread = KeptOf(group).FindAll(kept => kept.File.Replica <= removed && kept.Readers == 0);
            KeptOf(group).RemoveAll(kept => kept.File.Replica <= removed);
        }
        foreach (Kept kept in unread) Remove(kept.File);
    }

    /// <summary>Starts writing a snapshot that ends with the given entry.</summary>
    public abstract ValueTask<ISnapshotWriter> CreateAsync(ReplicaStorage replica, EntryId last);

    /// <summary>Opens a finished snapshot, which stays readable until the reader is disposed.</summary>
    /// <exception cref="DiskException">A newer snapshot has replaced it.</exception>
    public abstract ValueTask<ISnapshotReader> OpenAsync(SnapshotFile file);

    /// <summary>Begins to remove a snapshot's content.</summary>
    protected abstract void Remove(SnapshotFile file);

    /// <summary>Where a snapshot's content is, for messages.</summary>
    protected abstract string PlaceOf(SnapshotFile file);

    /// <summary>Registers a group's recorded snapshot while the storage is being opened.</summary>
    protected void Recover(SnapshotFile recorded)
    {
        lock (Sync) _kept[recorded.Group] = [new Kept(recorded) { IsRecorded = true }];
    }

    /// <summary>
    /// Registers a finished snapshot. Returns false if it has been superseded or is already registered.
    /// </summary>
    protected bool TryAdd(SnapshotFile file)
    {
        lock (Sync)
        {
            if (IsSuperseded(file) || IsFinished(file)) return false;
            KeptOf(file.Group).Add(new Kept(file));
            return true;
        }
    }

    /// <summary>Keeps a snapshot's content for a reader until <see cref="Release"/>.</summary>
    protected Kept Hold(SnapshotFile file)
    {
        lock (Sync)
        {
            Kept held = KeptOf(file.Group).Find(kept => kept.File == file)
                ?? throw new DiskException(DiskFailure.NotFound, PlaceOf(file),
                    $"Snapshot {file.Last} of {file.Group} is no longer kept: a newer one replaced it. Use that one.");
            held.Readers++;
            return held;
        }
    }

    protected void Release(Kept held)
    {
        lock (Sync)
        {
            held.Readers--;
            if (held.Readers > 0 || KeptOf(held.File.Group).Contains(held)) return;
        }
        Remove(held.File);
    }

    private List<Kept> KeptOf(GroupId group)
    {
        if (!_kept.TryGetValue(group, out List<Kept>? all)) _kept[group] = all = [];
        return all;
    }
}
