namespace Orleans.Raft.KeyValue;

/// <summary>A cursor over layers of rows. A row hides the same key in later layers; a tombstone is skipped.</summary>
internal sealed class LayeredCursor : IRowCursor
{
    private readonly IRowCursor[] _layers;
    private readonly bool[] _isOnRow;
    private IRowCursor? _current;

    /// <param name="layers">The newest first. They belong to this cursor. Null stands for an empty layer.</param>
    public LayeredCursor(params IRowCursor?[] layers)
    {
        _layers = [.. layers.OfType<IRowCursor>()];
        _isOnRow = new bool[_layers.Length];
    }

    public ReadOnlyMemory<byte> Key => Current.Key;

    public ReadOnlyMemory<byte> Value => Current.Value;

    public RowHeader Header => Current.Header;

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
            if (layer.Find(key)) return (_current = layer.Header == ChangedRows.Tombstone ? null : layer) is not null;
        _current = null;
        return false;
    }

    public bool SeekBefore(ReadOnlySpan<byte> key)
    {
        for (int i = 0; i < _layers.Length; i++) _isOnRow[i] = _layers[i].SeekBefore(key);
        return Settle(isForward: false);
    }

    public bool MoveNext()
    {
        PassKey(isForward: true);
        return Settle(isForward: true);
    }

    public bool MovePrevious()
    {
        PassKey(isForward: false);
        return Settle(isForward: false);
    }

    public void FetchAhead() => Current.FetchAhead();

    public void Dispose()
    {
        foreach (IRowCursor layer in _layers) layer.Dispose();
    }

    /// <summary>Makes the nearest row current, unless it is a tombstone.</summary>
    private bool Settle(bool isForward)
    {
        while (true)
        {
            _current = null;
            for (int i = 0; i < _layers.Length; i++)
            {
                if (!_isOnRow[i]) continue;
                bool isNearer = _current is null
                    || (_layers[i].Key.Span.SequenceCompareTo(_current.Key.Span) is var order
                        && (isForward ? order < 0 : order > 0));
                if (isNearer) _current = _layers[i];
            }
            if (_current is null || _current.Header != ChangedRows.Tombstone) return _current is not null;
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
