using Orleans.Raft.Core;

namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>The snapshots of a node as rows of a slot.</summary>
internal sealed class SnapshotTable(SlotSession session) : SnapshotRegister
{
    // Guarded by Sync: the location of the chunks of every snapshot that is kept or being read.
    private readonly Dictionary<SnapshotFile, StoredSnapshot> _stored = [];
    private int _writers;
    private int _removals;

    /// <summary>How many removals of rows are under way.</summary>
    public int Removals
    {
        get
        {
            lock (Sync) return _removals;
        }
    }

    /// <summary>Registers a group's recorded snapshot while the slot is being opened.</summary>
    public void Recover(StoredSnapshot recorded)
    {
        _stored[recorded.File] = recorded;
        Recover(recorded.File);
    }

    /// <summary>Locates the chunks of a snapshot that is kept or being read.</summary>
    public StoredSnapshot StoredOf(SnapshotFile file)
    {
        lock (Sync) return _stored[file];
    }

    public override ValueTask<ISnapshotWriter> CreateAsync(ReplicaStorage replica, EntryId last)
    {
        var key = new SnapshotKey(session.Incarnation, Interlocked.Increment(ref _writers));
        return ValueTask.FromResult<ISnapshotWriter>(new DatabaseSnapshotWriter(this, session, replica, last, key));
    }

    public override ValueTask<ISnapshotReader> OpenAsync(SnapshotFile file)
    {
        Kept held = Hold(file);
        return ValueTask.FromResult<ISnapshotReader>(
            new DatabaseSnapshotReader(session, StoredOf(file), () => Release(held)));
    }

    /// <summary>
    /// Registers a snapshot whose chunks are all durable. Returns false if it has been superseded or is already
    /// registered.
    /// </summary>
    public bool TryFinish(StoredSnapshot finished)
    {
        lock (Sync)
        {
            if (!TryAdd(finished.File)) return false;
            _stored[finished.File] = finished;
            return true;
        }
    }

    /// <summary>
    /// Removes chunks that are no longer needed. If the session ends first, they are removed the next time the slot is
    /// opened.
    /// </summary>
    public async Task RemoveAsync(SnapshotKey key)
    {
        lock (Sync) _removals++;
        try
        {
            await session.UntilDoneAsync(database => database.DeleteSnapshotAsync(session.Incarnation, key));
        }
#pragma warning disable CA1031 // The failure ended the session, and was reported then.
        catch (Exception) when (session.Ended is not null)
#pragma warning restore CA1031
        {
        }
        finally
        {
            lock (Sync) _removals--;
        }
    }

    protected override void Remove(SnapshotFile file)
    {
        StoredSnapshot? removed;
        lock (Sync) _stored.Remove(file, out removed);
        _ = RemoveAsync(removed!.Key);
    }

    protected override string PlaceOf(SnapshotFile file) => session.Database.Description;
}
