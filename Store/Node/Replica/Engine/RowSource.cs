using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Reads a space: either its latest rows under a lease, or a snapshot of the engine. Several owners may share it; each
/// releases it once. Thread-safe.
/// </summary>
internal sealed class RowSource
{
    private readonly IRowEngine _engine;
    private readonly IEngineReader _reader;
    private readonly RowSpace _space;

    // A snapshot keeps the value files that its rows point to.
    private readonly ValueHold? _hold;
    private int _owners = 1;

    /// <param name="lease">Belongs to this source from now on.</param>
    public RowSource(IRowEngine engine, SpaceLease lease)
    {
        (_engine, _reader, _space) = (engine, engine.Latest, lease.Space);
        Lease = lease;
    }

    private RowSource(IRowEngine engine, RowSpace space)
    {
        (_engine, _space) = (engine, space);
        // If this fails, the engine is closed, and no file is deleted any more.
        _hold = space.Values.Hold();
        _reader = engine.Snapshot();
        space.Values.ExcludeLaterFiles(_hold);
    }

    public ulong Space => _space.Id;

    public SpaceValues Values => _space.Values;

    /// <summary>Null for a snapshot.</summary>
    public SpaceLease? Lease { get; }

    /// <summary>Adds an owner.</summary>
    public RowSource Share()
    {
        for (int owners = Volatile.Read(ref _owners); ; owners = Volatile.Read(ref _owners))
        {
            ObjectDisposedException.ThrowIf(owners == 0, this);
            if (Interlocked.CompareExchange(ref _owners, owners + 1, owners) == owners) return this;
        }
    }

    /// <summary>Returns a source whose rows stay as they are now. The caller releases it.</summary>
    public RowSource Pin()
    {
        if (Lease is null) return Share();
        var pinned = new RowSource(_engine, _space);
        try
        {
            Lease.Require();
            return pinned;
        }
        catch (FencedException)
        {
            pinned.Release();
            throw;
        }
    }

    public void Release()
    {
        if (Interlocked.Decrement(ref _owners) > 0) return;
        if (Lease is not null)
        {
            Lease.Release();
            return;
        }
        _reader.Dispose();
        Values.Release(_hold!);
    }

    /// <inheritdoc cref="IEngineReader.Get"/>
    public void Get(ReadOnlySpan<byte> key, ByteBuffer value)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _owners) == 0, this);
        _reader.Get(key, value);
        Lease?.Require();
    }

    /// <inheritdoc cref="IEngineReader.TryGetFromMemory"/>
    public bool TryGetFromMemory(ReadOnlySpan<byte> key, ByteBuffer value)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _owners) == 0, this);
        bool isKnown = _reader.TryGetFromMemory(key, value);
        Lease?.Require();
        return isKnown;
    }

    /// <summary>Appends the value that a row points to. The caller has a hold that keeps its file.</summary>
    public void ReadValue(ColumnFamily family, ReadOnlySpan<byte> key, in StoredRow row, ByteBuffer value) =>
        ValueFormat.ReadValue(_engine.Values, family, key, in row, value);

    /// <inheritdoc cref="IEngineReader.Cursor"/>
    public IEngineCursor Cursor(byte[] start, byte[] end)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _owners) == 0, this);
        IEngineCursor cursor = _reader.Cursor(start, end);
        try
        {
            Lease?.Require();
            return cursor;
        }
        catch (FencedException)
        {
            cursor.Dispose();
            throw;
        }
    }
}
