namespace Orleans.Raft.Node;

/// <summary>
/// The value files of one space, and who still reads those that it has given up. No two spaces share a file.
/// Thread-safe.
/// </summary>
/// <remarks>
/// A file is retired once no row in the engine points to it. A reader may still have such a pointer, so it takes a hold
/// before it looks for one. Invariant: a file is deleted only after all holds that could see a pointer to it.
/// </remarks>
internal sealed class SpaceValues
{
    private readonly Lock _lock = new();
    private volatile ValueTable _table = ValueTable.Empty;

    // Each retirement ends an epoch.
    private long _epoch;
    private ulong _newestFile;
    private List<ValueHold>? _holds;
    private List<(ulong File, long Epoch)>? _retired;

    // The files of failed batches. A crash may still bring such a batch into effect, until a later one has succeeded.
    private List<ulong>? _doubtful;

    public ValueTable Table => _table;

    /// <summary>
    /// Whether the table's last file may grow. After a start or a failure, it may have further bytes that a failed
    /// batch points to. Only the space's work uses this.
    /// </summary>
    public bool MayAppend { get; set; }

    /// <summary>Where the cache holds the space's stored rows; null if it may not. Only the space's work uses this.
    /// </summary>
    public long? CacheOwner { get; set; }

    /// <summary>
    /// Why the table or a file could not be read; null if nothing has failed. The replica's next checkpoint or opening
    /// fails with it.
    /// </summary>
    public IOException? Failure { get; set; }

    public bool HasFilesToDelete
    {
        get
        {
            lock (_lock) return _retired?.Count > 0 || _doubtful is not null;
        }
    }

    /// <summary>Keeps all files that are not retired yet, until <see cref="Release"/> gets the result.</summary>
    public ValueHold Hold()
    {
        lock (_lock)
        {
            var hold = new ValueHold(_epoch);
            (_holds ??= []).Add(hold);
            return hold;
        }
    }

    /// <summary>Takes a hold for a pointer that was found before; null if its file may be gone.</summary>
    public ValueHold? TryHold(ulong file)
    {
        lock (_lock) return _table.Has(file) ? Hold() : null;
    }

    /// <summary>Call it once the holder has its snapshot of the engine, which cannot point to a later file.</summary>
    public void ExcludeLaterFiles(ValueHold hold)
    {
        lock (_lock) hold.LastFile = _newestFile;
    }

    public void Release(ValueHold hold)
    {
        lock (_lock) _holds!.Remove(hold);
    }

    /// <summary>Call it before any row can point to the file.</summary>
    public void RecordNewFile(ulong file)
    {
        lock (_lock) _newestFile = Math.Max(_newestFile, file);
    }

    /// <summary>Takes a table that the engine now has, and retires the files that it lacks.</summary>
    public void Commit(ValueTable table)
    {
        lock (_lock)
        {
            Retire(_table.Files.Select(use => use.File).Where(file => !table.Has(file)));
            _table = table;
            if (table.Files is [.., var newest]) RecordNewFile(newest.File);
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
        lock (_lock)
        {
            (List<ulong>? files, _doubtful) = (_doubtful, null);
            return files;
        }
    }

    /// <summary>The retired files that nobody can read any more.</summary>
    /// <param name="ignoresHolds">True only as a deliberate bug.</param>
    public List<ulong> FindDeletable(bool ignoresHolds)
    {
        lock (_lock)
        {
            List<ulong> deletable = [];
            foreach ((ulong file, long epoch) in _retired ?? [])
            {
                bool isHeld = _holds?.Exists(hold => hold.Epoch <= epoch && file <= hold.LastFile) == true;
                if (!isHeld || ignoresHolds) deletable.Add(file);
            }
            return deletable;
        }
    }

    public void RecordDeleted(ulong file)
    {
        lock (_lock) _retired!.RemoveAll(one => one.File == file);
    }
}

/// <summary>Keeps the value files that a reader may need. Guarded by the lock of its <see cref="SpaceValues"/>.</summary>
/// <param name="epoch">The hold keeps no file that was retired before this epoch.</param>
internal sealed class ValueHold(long epoch)
{
    public long Epoch => epoch;

    /// <summary>The hold keeps no file with a higher number.</summary>
    public ulong LastFile { get; set; } = ulong.MaxValue;
}
