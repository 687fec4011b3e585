using System.Runtime.CompilerServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>A cursor over the rows that a space has in the engine. It reads a large value only when that is used.
/// </summary>
internal sealed class SavedRowCursor : IRowCursor
{
    private readonly RowSource _source;
    private readonly ColumnFamily _family;
    private readonly byte[] _end;
    private readonly IEngineCursor _cursor;

    // Null if the source is a snapshot, which has a hold of its own.
    private ValueHold? _hold;
    private StoredRow _row;

    // Null while a large value has not been read.
    private ReadOnlyMemory<byte>? _value;
    private ByteBuffer? _largeValue;

    /// <param name="start">The engine's first key, and <paramref name="end"/> the one after its last.</param>
    public SavedRowCursor(RowSource source, ColumnFamily family, byte[] start, byte[] end)
    {
        (_source, _family, _end) = (source, family, end);
        _hold = source.Lease is null ? null : source.Values.Hold();
        try
        {
            _cursor = source.Cursor(start, end);
        }
        catch
        {
            ReleaseHold();
            throw;
        }
    }

    public ReadOnlyMemory<byte> Key { get; private set; }

    public ReadOnlyMemory<byte> Value => _value ??= ReadLargeValue();

    public int ValueBytes => _row.ValueBytes;

    public RowHeader Header => _row.Header;

    public bool SeekAtOrAfter(ReadOnlySpan<byte> key) =>
        Read(_cursor.SeekAtOrAfter(EngineFormat.RowKey(_source.Space, _family, key)));

    public bool SeekBefore(ReadOnlySpan<byte> key) =>
        Read(_cursor.SeekBefore(key.IsEmpty ? _end : EngineFormat.RowKey(_source.Space, _family, key)));

    public bool MoveNext() => Read(_cursor.MoveNext());

    public bool MovePrevious() => Read(_cursor.MovePrevious());

    public void Dispose()
    {
        _cursor.Dispose();
        ReleaseHold();
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A snapshot runs this for every row, before tiered JIT would optimise it.
    private bool Read(bool found)
    {
        if (!found) return false;
        Key = _cursor.Key[EngineFormat.PrefixBytes..];
        ReadOnlyMemory<byte> stored = _cursor.Value;
        _row = EngineFormat.ReadStoredRow(stored.Span, out _);
        if (_row.Pointer is null) _value = stored[^_row.ValueBytes..];
        else _value = null;
        return true;
    }

    private ReadOnlyMemory<byte> ReadLargeValue()
    {
        ByteBuffer value = _largeValue ??= new ByteBuffer();
        value.Clear();
        _source.ReadValue(_family, Key.Span, in _row, value);
        return value.WrittenMemory;
    }

    private void ReleaseHold()
    {
        if (_hold is { } hold) _source.Values.Release(hold);
        _hold = null;
    }
}
