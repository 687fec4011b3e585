using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>Reads a database's latest data, or a snapshot of it. It must not be used while it is disposed.</summary>
internal sealed unsafe class RocksReader : IEngineReader, IDatabasePart
{
    /// <summary>RocksDB's <c>kBlockCacheTier</c>: only the write buffers and the cache are read.</summary>
    private const int MemoryTier = 1;

    private readonly Database _database;
    private readonly nint _snapshot;
    private readonly nint _options;
    private readonly nint _memoryOptions;
    private volatile bool _isDisposed;

    public RocksReader(Database database, bool isSnapshot)
    {
        using Database.Call call = database.Enter();
        _database = database;
        _snapshot = isSnapshot ? Native.rocksdb_create_snapshot(database.Handle) : 0;
        _options = Native.rocksdb_readoptions_create();
        Native.rocksdb_readoptions_set_snapshot(_options, _snapshot);
        _memoryOptions = Native.rocksdb_readoptions_create();
        Native.rocksdb_readoptions_set_snapshot(_memoryOptions, _snapshot);
        Native.rocksdb_readoptions_set_read_tier(_memoryOptions, MemoryTier);
        database.Add(this);
    }

    public bool HoldsData => _snapshot != 0;

    public void Get(ReadOnlySpan<byte> key, ByteBuffer value)
    {
        for (int pauses = 0; ;)
        {
            try
            {
                GetOnce(key, value);
                return;
            }
            catch (DiskException failure)
            {
                if (!FileShortage.WaitsAfter(failure, ref pauses)) throw;
            }
        }
    }

    /// <remarks>
    /// If RocksDB would need the disk, it reports "incomplete", or in some versions an empty value. So an empty value is
    /// no answer. Any other failure is left to <see cref="Get"/>, which the caller tries next.
    /// </remarks>
    public bool TryGetFromMemory(ReadOnlySpan<byte> key, ByteBuffer value)
    {
        if (!_database.TryEnterAtOnce()) return false;
        using var call = new Database.Call(_database);
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        nint error = 0;
        nint found = Native.rocksdb_get_pinned(_database.Handle, _memoryOptions, key, (nuint)key.Length, ref error);
        if (error != 0) Native.rocksdb_free(error);
        return found == 0 ? error == 0 : Take(found, value) > 0;
    }

    private void GetOnce(ReadOnlySpan<byte> key, ByteBuffer value)
    {
        using Database.Call call = _database.Enter();
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        nint error = 0;
        nint found = Native.rocksdb_get_pinned(_database.Handle, _options, key, (nuint)key.Length, ref error);
        Native.Check(error, _database.Directory);
        if (found != 0) Take(found, value);
    }

    /// <summary>Appends a pinned value to a buffer, frees it, and returns its length.</summary>
    private static int Take(nint found, ByteBuffer value)
    {
        try
        {
            byte* bytes = Native.rocksdb_pinnableslice_value(found, out nuint length);
            value.Bytes(new ReadOnlySpan<byte>(bytes, checked((int)length)));
            return (int)length;
        }
        finally
        {
            Native.rocksdb_pinnableslice_destroy(found);
        }
    }

    public IEngineCursor Cursor(byte[] start, byte[] end)
    {
        using Database.Call call = _database.Enter();
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        return new RocksCursor(_database, _snapshot, start, end);
    }

    public void Dispose()
    {
        _isDisposed = true;
        _database.Free(this);
    }

    void IDatabasePart.Free()
    {
        Native.rocksdb_readoptions_destroy(_options);
        Native.rocksdb_readoptions_destroy(_memoryOptions);
        if (_snapshot != 0) Native.rocksdb_release_snapshot(_database.Handle, _snapshot);
    }
}
