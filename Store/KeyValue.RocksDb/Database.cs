using Orleans.Raft.Node;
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

    private static readonly TimeSpan QuietWithin = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();

    // Held while the handle is closed or opened.
    private readonly Lock _handleLock = new();
    private readonly HashSet<IDatabasePart> _parts = [];
    private int _calls;
    private bool _isClosed;
    private bool _isReopening;

    private Database(string directory, nint cache, long writeBufferBytes) =>
        (Directory, Cache, WriteBufferBytes) = (directory, cache, writeBufferBytes);

    public string Directory { get; }

    /// <summary>Valid only within a call.</summary>
    public nint Handle { get; private set; }

    public nint Cache { get; }

    public long WriteBufferBytes { get; }

    /// <remarks>RocksDB flushes what it recovers from its own log, so all that it then reads is durable.</remarks>
    public static Database Open(string directory, long writeBufferBytes, bool creates)
    {
        var database = new Database(directory, Native.rocksdb_cache_create_lru(FirstCacheBytes), writeBufferBytes);
        try
        {
            return FileShortage.Run(() => BusyFiles.OfThisSystem.Run(() => database.OpenHandle(creates)));
        }
        catch
        {
            Native.rocksdb_cache_destroy(database.Cache);
            throw;
        }
    }

    /// <summary>
    /// Closes the database and opens it again, which is the only way to clear an error that RocksDB takes for fatal.
    /// Calls wait meanwhile. Do not call it within a call.
    /// </summary>
    /// <returns>False if nothing was done, because a snapshot or cursor is open.</returns>
    /// <exception cref="IOException">The database stays closed.</exception>
    public bool TryReopen()
    {
        Interlocked.Exchange(ref _isReopening, true);
        try
        {
            if (!SpinWait.SpinUntil(() => Volatile.Read(ref _calls) == 0, QuietWithin)) return false;
            lock (_lock)
                if (_parts.Any(part => part.HoldsData)) return false;
            while (!TryReplaceHandle()) Thread.Sleep(QuietWithin);
            return true;
        }
        catch (IOException)
        {
            BeginClosing();
            throw;
        }
        finally
        {
            Volatile.Write(ref _isReopening, false);
        }
    }

    /// <summary>Reads a number that RocksDB keeps. Call it within a call.</summary>
    public long Property(string name) =>
        Native.rocksdb_property_int(Handle, $"rocksdb.{name}", out ulong value) == 0 ? (long)value : 0;

    /// <summary>The sizes of the files with such a name, from the oldest to the newest.</summary>
    public IEnumerable<long> FileSizes(string pattern) => new DirectoryInfo(Directory).EnumerateFiles(pattern)
        .OrderBy(file => file.Name.Length).ThenBy(file => file.Name, StringComparer.Ordinal)
        .Select(file => file.Exists ? file.Length : 0);

    /// <summary>Keeps the database open until the result is disposed.</summary>
    /// <exception cref="FencedException">The database is closed.</exception>
    public Call Enter() => TryEnter() ? new Call(this) : throw Closed();

    /// <summary>Begins a <see cref="Call"/>, unless the database is closed or is being opened again.</summary>
    public bool TryEnterAtOnce()
    {
        Interlocked.Increment(ref _calls);
        if (!Volatile.Read(ref _isReopening) && !Volatile.Read(ref _isClosed)) return true;
        Interlocked.Decrement(ref _calls);
        return false;
    }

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
        using Lock.Scope handle = _handleLock.EnterScope();
        if (Handle != 0)
        {
            // These end the calls that wait for a compaction.
            Native.rocksdb_disable_manual_compaction(Handle);
            Native.rocksdb_cancel_all_background_work(Handle, waits: 0);
        }
        SpinWait.SpinUntil(() => Volatile.Read(ref _calls) == 0);
        lock (_lock)
        {
            // A cursor may read a snapshot.
            foreach (IDatabasePart part in _parts.OrderBy(part => part is not IEngineCursor)) part.Free();
            _parts.Clear();
        }
        CloseHandle();
        Native.rocksdb_cache_destroy(Cache);
    }

    private bool TryEnter()
    {
        while (!TryEnterAtOnce())
        {
            if (Volatile.Read(ref _isClosed)) return false;
            Thread.Sleep(1);
        }
        return true;
    }

    private Database OpenHandle(bool creates)
    {
        if (!creates && !File.Exists(Path.Combine(Directory, "CURRENT")))
            throw EngineDamage.Found("the file CURRENT is missing");
        if (!creates && OperatingSystem.IsWindows()) RequireFreeCurrent();
        nint options = DatabaseOptions.Create(Directory, Cache, WriteBufferBytes, creates), error = 0;
        Handle = Native.rocksdb_open(options, Directory, ref error);
        Native.rocksdb_options_destroy(options);
        Native.Check(error, Directory);
        return this;
    }

    /// <summary>RocksDB replaces this file only after it has recovered its log, so each failed attempt would leave new files behind.</summary>
    private void RequireFreeCurrent()
    {
        try
        {
            File.OpenHandle(Path.Combine(Directory, "CURRENT"), share: FileShare.None).Dispose();
        }
        catch (Exception failure) when (BusyFiles.IsBusyOnWindows(failure))
        {
            throw RocksStatus.Busy(DiskFailure.Io, failure.Message, Directory);
        }
    }

    private void CloseHandle()
    {
        if (Handle != 0) Native.rocksdb_close(Handle);
        Handle = 0;
    }

    /// <returns>False if space or file descriptors are short.</returns>
    private bool TryReplaceHandle()
    {
        lock (_handleLock)
        {
            if (Volatile.Read(ref _isClosed)) throw Closed();
            CloseHandle();
            try
            {
                BusyFiles.OfThisSystem.Run(() => OpenHandle(creates: false));
                return true;
            }
            catch (DiskException failure) when (failure.Failure == DiskFailure.Full || FileShortage.IsCause(failure))
            {
                return false;
            }
        }
    }

    internal readonly struct Call(Database database) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref database._calls);
    }
}

/// <summary>A native object that must not outlive its <see cref="Database"/>.</summary>
internal interface IDatabasePart
{
    /// <summary>Whether it keeps a state of the data, which reopening the database would lose.</summary>
    bool HoldsData { get; }

    /// <summary>Only the database calls this, once.</summary>
    void Free();
}
