using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>A RocksDB iterator. It copies each row, so that no caller holds native memory that closing frees.</summary>
internal sealed unsafe class RocksCursor : IEngineCursor, IDatabasePart
{
    private readonly Database _database;
    private readonly nint _options;

    // A cursor of the latest data has a snapshot of its own, so that it can replace an iterator that has failed.
    private readonly nint _ownSnapshot;

    // The iterator reads its bounds for as long as it lives.
    private readonly byte* _bounds;
    private readonly ByteBuffer _key = new(64);
    private readonly ByteBuffer _value = new();
    private nint _iterator;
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
        _ownSnapshot = snapshot == 0 ? Native.rocksdb_create_snapshot(database.Handle) : 0;
        Native.rocksdb_readoptions_set_snapshot(_options, snapshot == 0 ? _ownSnapshot : snapshot);
        // Snapshots are read from end to end, once. That must not push other blocks out of the cache.
        Native.rocksdb_readoptions_set_fill_cache(_options, snapshot == 0 ? (byte)1 : (byte)0);
        Native.rocksdb_readoptions_set_iterate_lower_bound(_options, _bounds, (nuint)start.Length);
        Native.rocksdb_readoptions_set_iterate_upper_bound(_options, _bounds + start.Length, (nuint)end.Length);
        _iterator = Native.rocksdb_create_iterator(database.Handle, _options);
        database.Add(this);
    }

    public ReadOnlyMemory<byte> Key => _key.WrittenMemory;

    public ReadOnlyMemory<byte> Value => _value.WrittenMemory;

    public bool HoldsData => true;

    public bool SeekAtOrAfter(ReadOnlySpan<byte> key) => Go(Move.Seek, key);

    // That move also stops at the key itself.
    public bool SeekBefore(ReadOnlySpan<byte> key) =>
        Go(Move.SeekBack, key) && (!key.SequenceEqual(_key.Written) || MovePrevious());

    public bool MoveNext() => Go(Move.Next, default);

    public bool MovePrevious() => Go(Move.Previous, default);

    public void Dispose()
    {
        _isDisposed = true;
        _database.Free(this);
    }

    void IDatabasePart.Free()
    {
        Native.rocksdb_iter_destroy(_iterator);
        if (_ownSnapshot != 0) Native.rocksdb_release_snapshot(_database.Handle, _ownSnapshot);
        Native.rocksdb_readoptions_destroy(_options);
        NativeMemory.Free(_bounds);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A snapshot runs this for every row, before tiered JIT would optimise it.
    private bool Go(Move move, ReadOnlySpan<byte> key)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        bool isStep = move is Move.Next or Move.Previous;
        if (isStep && !_isOnRow) throw new InvalidOperationException("The cursor is not on a row.");
        for (int pauses = 0; ;)
        {
            try
            {
                using Database.Call call = _database.Enter();
                if (pauses > 0) Replace(returnsToRow: isStep);
                return Make(move, key);
            }
            catch (DiskException failure)
            {
                if (!FileShortage.WaitsAfter(failure, ref pauses)) throw;
            }
        }
    }

    /// <summary>An iterator that could not open a file never tries again.</summary>
    private void Replace(bool returnsToRow)
    {
        Native.rocksdb_iter_destroy(_iterator);
        _iterator = Native.rocksdb_create_iterator(_database.Handle, _options);
        if (returnsToRow && !Make(Move.Seek, _key.Written)) throw EngineDamage.Found("a row has left a snapshot");
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A snapshot runs this for every row, before tiered JIT would optimise it.
    private bool Make(Move move, ReadOnlySpan<byte> key)
    {
        switch (move)
        {
            case Move.Seek: Native.rocksdb_iter_seek(_iterator, key, (nuint)key.Length); break;
            case Move.SeekBack: Native.rocksdb_iter_seek_for_prev(_iterator, key, (nuint)key.Length); break;
            case Move.Next: Native.rocksdb_iter_next(_iterator); break;
            default: Native.rocksdb_iter_prev(_iterator); break;
        }
        return Land();
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A snapshot runs this for every row, before tiered JIT would optimise it.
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

    private enum Move
    {
        Seek,
        SeekBack,
        Next,
        Previous,
    }
}
