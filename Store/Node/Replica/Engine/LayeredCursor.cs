using System.Runtime.CompilerServices;

namespace Orleans.Raft.Node;

/// <summary>A cursor over layers of rows. A row hides the same key in later layers; a tombstone is skipped.</summary>
internal sealed class LayeredCursor : IRowCursor
{
    private readonly IRowCursor[] _layers;
    private readonly bool[] _isOnRow;
    private IRowCursor? _current;
    private int _currentLayer;

    // The nearest key of the other layers; empty if they have none. Before it, the current layer can move on alone.
    private ReadOnlyMemory<byte> _othersKey;

    /// <param name="layers">The newest first. They belong to this cursor. Null stands for an empty layer.</param>
    public LayeredCursor(params IRowCursor?[] layers)
    {
        _layers = [.. layers.OfType<IRowCursor>()];
        _isOnRow = new bool[_layers.Length];
    }

    public ReadOnlyMemory<byte> Key { get; private set; }

    public ReadOnlyMemory<byte> Value => Current.Value;

    public int ValueBytes => Current.ValueBytes;

    public RowHeader Header { get; private set; }

    private IRowCursor Current => _current ?? throw new InvalidOperationException("The cursor is not on a row.");

    public static IRowCursor? Over(OrderedMapCursor? cursor) => cursor is null ? null : new MapRowCursor(cursor);

    public bool SeekAtOrAfter(ReadOnlySpan<byte> key)
    {
        for (int i = 0; i < _layers.Length; i++) _isOnRow[i] = _layers[i].SeekAtOrAfter(key);
        return Settle(isForward: true);
    }

    /// <remarks>A row that has changed lately is found without the disk.</remarks>
    public bool Find(ReadOnlySpan<byte> key)
    {
        foreach (IRowCursor layer in _layers)
            if (layer.Find(key)) return (_current = TryTake(layer) ? layer : null) is not null;
        _current = null;
        return false;
    }

    public bool SeekBefore(ReadOnlySpan<byte> key)
    {
        for (int i = 0; i < _layers.Length; i++) _isOnRow[i] = _layers[i].SeekBefore(key);
        return Settle(isForward: false);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A snapshot runs this for every row, before tiered JIT would optimise it.
    public bool MoveNext()
    {
        IRowCursor current = Current;
        if (!IsBeforeOthers()) PassKey(isForward: true);
        else if ((_isOnRow[_currentLayer] = current.MoveNext()) && TryTake(current) && IsBeforeOthers()) return true;
        return Settle(isForward: true);
    }

    public bool MovePrevious()
    {
        PassKey(isForward: false);
        return Settle(isForward: false);
    }

    public void Dispose()
    {
        foreach (IRowCursor layer in _layers) layer.Dispose();
    }

    /// <param name="other">Empty if there is none. No row has an empty key.</param>
    private static bool IsNearer(ReadOnlySpan<byte> key, ReadOnlySpan<byte> other, bool isForward) =>
        other.IsEmpty || (key.SequenceCompareTo(other) is var order && (isForward ? order < 0 : order > 0));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool IsBeforeOthers() => IsNearer(Key.Span, _othersKey.Span, isForward: true);

    /// <summary>Takes the key and header of a layer's row; false for a tombstone.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool TryTake(IRowCursor layer)
    {
        (Key, Header) = (layer.Key, layer.Header);
        return Header != ChangedRows.Tombstone;
    }

    /// <summary>Makes the nearest row current, unless it is a tombstone.</summary>
    private bool Settle(bool isForward)
    {
        while (true)
        {
            (_current, _othersKey) = (null, default);
            ReadOnlyMemory<byte> nearest = default;
            for (int i = 0; i < _layers.Length; i++)
            {
                if (!_isOnRow[i]) continue;
                ReadOnlyMemory<byte> key = _layers[i].Key;
                if (IsNearer(key.Span, nearest.Span, isForward)) (_current, _currentLayer, _othersKey, nearest) = (_layers[i], i, nearest, key);
                else if (IsNearer(key.Span, _othersKey.Span, isForward)) _othersKey = key;
            }
            if (_current is null || TryTake(_current)) return _current is not null;
            PassKey(isForward);
        }
    }

    /// <summary>Moves all layers that are on the current key. The current one goes last, as it holds the key.</summary>
    private void PassKey(bool isForward)
    {
        IRowCursor current = Current;
        for (int i = _layers.Length - 1; i >= 0; i--)
        {
            IRowCursor layer = _layers[i];
            if (layer == current || (_isOnRow[i] && layer.Key.Span.SequenceEqual(current.Key.Span)))
                _isOnRow[i] = isForward ? layer.MoveNext() : layer.MovePrevious();
            if (layer == current) return;
        }
    }
}
