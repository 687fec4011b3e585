using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// The value files of one space, and who still reads those that it has given up. No two spaces share a file.
/// Thread-safe.
/// </summary>
/// <remarks>
/// A file is retired once no row in the engine points to it. A reader may still have such a pointer, so it takes a hold
/// before it looks for one. Invariant: a file is deleted only after all holds that began before its retirement.
/// </remarks>
internal sealed class SpaceValues
{
    private readonly Lock _lock = new();
    private volatile ValueTable _table = ValueTable.Empty;

    // Each retirement ends an epoch. A hold is the epoch in which it began.
    private long _epoch;
    private List<long>? _holds;
    private List<(ulong File, long Epoch)>? _retired;

    // The files of failed batches. A crash may still bring such a batch into effect, until a later one has succeeded.
    private List<ulong>? _doubtful;

    public ValueTable Table => _table;

    /// <summary>
    /// Whether the table's last file may grow. After a start or a failure, it may have further bytes that a stored
    /// batch names. Only the space's work uses this.
    /// </summary>
    public bool MayAppend { get; set; }

    /// <summary>Where the cache holds the space's stored rows; null if it may not. Only the space's work uses this.
    /// </summary>
    public long? CacheOwner { get; set; }

    /// <summary>The damage that a collection has found; null if there is none. The next checkpoint fails with it.
    /// </summary>
    public CorruptionException? Damage { get; set; }

    public bool HasFilesToDelete
    {
        get
        {
            lock (_lock) return _retired?.Count > 0 || _doubtful is not null;
        }
    }

    /// <summary>Keeps all files that are not retired yet, until <see cref="Release"/> gets the result.</summary>
    public long Hold()
    {
        lock (_lock)
        {
            (_holds ??= []).Add(_epoch);
            return _epoch;
        }
    }

    /// <summary>Takes a hold for a pointer that was found before; null if its file may be gone.</summary>
    public long? TryHold(ulong file)
    {
        lock (_lock) return _table.Has(file) ? Hold() : null;
    }

    public void Release(long hold)
    {
        lock (_lock) _holds!.Remove(hold);
    }

    /// <summary>Takes a table that the engine now has, and retires the files that it lacks.</summary>
    public void Commit(ValueTable table)
    {
        lock (_lock)
        {
            Retire(_table.Files.Select(use => use.File).Where(file => !table.Has(file)));
            _table = table;
        }
    }

    public void Retire(IEnumerable<ulong> files)
    {
        lock (_lock)
        {
            foreach (ulong file in files) (_retired ??= []).Add((file, _epoch));
            _epoch++;
        }
    }

    public void AddDoubtful(IEnumerable<ulong> files)
    {
        lock (_lock) (_doubtful ??= []).AddRange(files);
    }

    /// <summary>The files of failed batches. The caller retires them after a durable batch, or adds them again.
    /// </summary>
    public List<ulong>? TakeDoubtful()
    {
        lock (_lock) return Interlocked.Exchange(ref _doubtful, null);
    }

    /// <summary>The retired files that nobody can read any more.</summary>
    /// <param name="ignoresHolds">True only as a deliberate bug.</param>
    public ulong[] FindDeletable(bool ignoresHolds)
    {
        lock (_lock)
        {
            long oldestHold = _holds is [_, ..] && !ignoresHolds ? _holds.Min() : long.MaxValue;
            return [.. (_retired ?? []).Where(one => one.Epoch < oldestHold).Select(one => one.File)];
        }
    }

    public void NoteDeleted(ulong file)
    {
        lock (_lock) _retired!.RemoveAll(one => one.File == file);
    }
}
