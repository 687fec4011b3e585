using System.Runtime.InteropServices;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>A RocksDB iterator. It copies each row, so that no caller holds native memory that closing frees.</summary>
internal sealed unsafe class RocksCursor : IEngineCursor, IDatabasePart
{
    private readonly Database _database;
    private readonly nint _options;
    private readonly nint _iterator;

    // The iterator reads its bounds for as long as it lives.
    private readonly byte* _bounds;
    private readonly ByteBuffer _key = new(64);
    private readonly ByteBuffer _value = new();
    private bool _isOnRow;
    private bool _isDisposed;

    /// <summary>Call it within a call of the database.</summary>
    /// <param name="snapshot">Zero for the latest data.</param>
    public RocksCursor(Database database, nint snapshot, byte[] start, byte[] end)
    {
        _database = database;
        _bounds = (byte*)NativeMemory.Alloc((nuint)(start.Length + end.Length));
        start.CopyTo(new Span<byte>(_bounds, start.Length));
        end.CopyTo(new Span<byte>(_bounds + start.Length, end.Length));
        _options = Native.rocksdb_readoptions_create();
        Native.rocksdb_readoptions_set_snapshot(_options, snapshot);
        // Snapshots are read from end to end, once. That must not push other blocks out of the cache.
        Native.rocksdb_readoptions_set_fill_cache(_options, snapshot == 0 ? (byte)1 : (byte)0);
        Native.rocksdb_readoptions_set_iterate_lower_bound(_options, _bounds, (nuint)start.Length);
        Native.rocksdb_readoptions_set_iterate_upper_bound(_options, _bounds + start.Length, (nuint)end.Length);
        _iterator = Native.rocksdb_create_iterator(database.Handle, _options);
        database.Add(this);
    }

    public ReadOnlyMemory<byte> Key => _key.WrittenMemory;

    public ReadOnlyMemory<byte> Value => _value.WrittenMemory;

    public bool SeekAtOrAfter(ReadOnlySpan<byte> key)
    {
        using Database.Call call = Enter(needsRow: false);
        Native.rocksdb_iter_seek(_iterator, key, (nuint)key.Length);
        return Land();
    }

    public bool SeekBefore(ReadOnlySpan<byte> key)
    {
        using Database.Call call = Enter(needsRow: false);
        Native.rocksdb_iter_seek_for_prev(_iterator, key, (nuint)key.Length);
        // That call also stops at the key itself.
        return Land() && (!key.SequenceEqual(_key.Written) || MovePrevious());
    }

    public bool MoveNext()
    {
        using Database.Call call = Enter(needsRow: true);
        Native.rocksdb_iter_next(_iterator);
        return Land();
    }

    public bool MovePrevious()
    {
        using Database.Call call = Enter(needsRow: true);
        Native.rocksdb_iter_prev(_iterator);
        return Land();
    }

    public void Dispose()
    {
        _isDisposed = true;
        _database.Free(this);
    }

    void IDatabasePart.Free()
    {
        Native.rocksdb_iter_destroy(_iterator);
        Native.rocksdb_readoptions_destroy(_options);
        NativeMemory.Free(_bounds);
    }

    private Database.Call Enter(bool needsRow)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        return !needsRow || _isOnRow
            ? _database.Enter()
            : throw new InvalidOperationException("The cursor is not on a row.");
    }

    private bool Land()
    {
        _isOnRow = Native.rocksdb_iter_valid(_iterator) != 0;
        if (!_isOnRow)
        {
            // An iterator that has met damage looks like one at the end of its range.
            nint error = 0;
            Native.rocksdb_iter_get_error(_iterator, ref error);
            Native.Check(error, _database.Directory);
            return false;
        }
        Copy(Native.rocksdb_iter_key(_iterator, out nuint length), length, _key);
        Copy(Native.rocksdb_iter_value(_iterator, out length), length, _value);
        return true;
    }

    private static void Copy(byte* bytes, nuint length, ByteBuffer buffer)
    {
        buffer.Clear();
        buffer.Bytes(new ReadOnlySpan<byte>(bytes, checked((int)length)));
    }
}
