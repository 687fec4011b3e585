using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>
/// An open RocksDB database. A call after it is closed would crash the process, so every call runs inside
/// <see cref="Enter"/>. Closing waits for those calls, and then frees the snapshots and cursors that are left.
/// Thread-safe.
/// </summary>
internal sealed class Database : IDisposable
{
    private const int FirstCacheBytes = 8 << 20;

    private readonly Lock _lock = new();
    private readonly HashSet<IDatabasePart> _parts = [];
    private int _calls;
    private bool _isClosed;

    private Database(string directory, nint handle, nint cache) =>
        (Directory, Handle, Cache) = (directory, handle, cache);

    public string Directory { get; }

    public nint Handle { get; }

    public nint Cache { get; }

    /// <remarks>RocksDB flushes what it recovers from its own log, so all that it then reads is durable.</remarks>
    public static Database Open(string directory, long writeBufferBytes, bool creates)
    {
        nint cache = Native.rocksdb_cache_create_lru(FirstCacheBytes);
        try
        {
            if (!creates && !File.Exists(Path.Combine(directory, "CURRENT")))
                throw EngineDamage.Found("the file CURRENT is missing");
            nint options = DatabaseOptions.Create(directory, cache, writeBufferBytes, creates), error = 0;
            nint handle = Native.rocksdb_open(options, directory, ref error);
            Native.rocksdb_options_destroy(options);
            Native.Check(error, directory);
            return new Database(directory, handle, cache);
        }
        catch
        {
            Native.rocksdb_cache_destroy(cache);
            throw;
        }
    }

    /// <summary>Keeps the database open until the result is disposed.</summary>
    /// <exception cref="FencedException">The database is closed.</exception>
    public Call Enter() => TryEnter() ? new Call(this) : throw Closed();

    public FencedException Closed() => new($"The rows in {Directory} are closed, because their node has stopped.");

    /// <summary>Notes something that must be freed before the database closes. Call it within a call.</summary>
    public void Add(IDatabasePart part)
    {
        lock (_lock) _parts.Add(part);
    }

    /// <summary>Frees a part, unless it is freed already or closing will do that.</summary>
    public void Free(IDatabasePart part)
    {
        if (!TryEnter()) return;
        using var call = new Call(this);
        bool isKnown;
        lock (_lock) isKnown = _parts.Remove(part);
        if (isKnown) part.Free();
    }

    /// <summary>Refuses further calls.</summary>
    public void BeginClosing() => Interlocked.Exchange(ref _isClosed, true);

    /// <summary>Blocks until the database is closed. Call it only once.</summary>
    public void Dispose()
    {
        BeginClosing();
        // These end the calls that wait for a compaction.
        Native.rocksdb_disable_manual_compaction(Handle);
        Native.rocksdb_cancel_all_background_work(Handle, waits: 0);
        SpinWait.SpinUntil(() => Volatile.Read(ref _calls) == 0);
        lock (_lock)
        {
            // A cursor may read a snapshot.
            foreach (IDatabasePart part in _parts.OrderBy(part => part is not IEngineCursor)) part.Free();
            _parts.Clear();
        }
        Native.rocksdb_close(Handle);
        Native.rocksdb_cache_destroy(Cache);
    }

    private bool TryEnter()
    {
        Interlocked.Increment(ref _calls);
        if (!Volatile.Read(ref _isClosed)) return true;
        Interlocked.Decrement(ref _calls);
        return false;
    }

    internal readonly struct Call(Database database) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref database._calls);
    }
}

/// <summary>A native object that must not outlive its <see cref="Database"/>.</summary>
internal interface IDatabasePart
{
    /// <summary>Only the database calls this, once.</summary>
    void Free();
}
