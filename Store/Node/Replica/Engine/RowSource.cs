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
    private int _owners = 1;

    /// <param name="lease">Belongs to this source from now on.</param>
    public RowSource(IRowEngine engine, SpaceLease lease)
        : this(engine, engine.Latest, lease.Space.Id) => Lease = lease;

    private RowSource(IRowEngine engine, IEngineReader reader, ulong space) =>
        (_engine, _reader, Space) = (engine, reader, space);

    public ulong Space { get; }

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
        var pinned = new RowSource(_engine, _engine.Snapshot(), Space);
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
        if (Lease is null) _reader.Dispose();
        else Lease.Release();
    }

    /// <inheritdoc cref="IEngineReader.Get"/>
    public void Get(ReadOnlySpan<byte> key, ByteBuffer value)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _owners) == 0, this);
        _reader.Get(key, value);
        Lease?.Require();
    }

    /// <inheritdoc cref="IEngineReader.IsKnownMissing"/>
    public bool IsKnownMissing(ReadOnlySpan<byte> key)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _owners) == 0, this);
        bool isMissing = _reader.IsKnownMissing(key);
        Lease?.Require();
        return isMissing;
    }

    /// <inheritdoc cref="IEngineReader.TryGetFromMemory"/>
    public bool TryGetFromMemory(ReadOnlySpan<byte> key, ByteBuffer value)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _owners) == 0, this);
        bool isFound = _reader.TryGetFromMemory(key, value);
        Lease?.Require();
        return isFound;
    }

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
