using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Walks forwards through all column families of a view, by key and then by family.</summary>
internal sealed class RowWalk : IDisposable
{
    // Null for a family that has no more rows.
    private readonly IRowCursor?[] _cursors = new IRowCursor?[IRows.Families];
    private readonly IRowView _view;

    public RowWalk(IRowView view) => _view = view;

    public ColumnFamily Family { get; private set; }

    public IRowCursor Row => _cursors[(int)Family]!;

    /// <summary>Goes to the first row whose key is not below the given one; false if there is none.</summary>
    public bool Seek(ReadOnlySpan<byte> key)
    {
        for (int i = 0; i < _cursors.Length; i++)
            if (!(_cursors[i] ??= _view.Cursor((ColumnFamily)i)).SeekAtOrAfter(key)) End(i);
        return FindLowest();
    }

    public bool MoveNext()
    {
        if (!Row.MoveNext()) End((int)Family);
        return FindLowest();
    }

    /// <summary>Finds <see cref="IRows.MiddleKey"/> by reading half of a view.</summary>
    public static byte[]? FindMiddleKey(IRowView view)
    {
        using var walk = new RowWalk(view);
        long half = view.KeyValueBytes / 2, below = 0, belowMiddle = 0;
        byte[]? middle = null;
        for (bool found = walk.Seek([]); found; found = walk.MoveNext())
        {
            // The same key may follow in another column family.
            if (!walk.Row.Key.Span.SequenceEqual(middle))
            {
                if (belowMiddle > 0 && below - half >= half - belowMiddle) break;
                (middle, belowMiddle) = (walk.Row.Key.ToArray(), below);
            }
            below += walk.Row.Key.Length + walk.Row.ValueBytes;
        }
        return belowMiddle > 0 ? middle : null;
    }

    public void Dispose()
    {
        for (int i = 0; i < _cursors.Length; i++) End(i);
    }

    private void End(int family)
    {
        _cursors[family]?.Dispose();
        _cursors[family] = null;
    }

    private bool FindLowest()
    {
        IRowCursor? lowest = null;
        for (int i = 0; i < _cursors.Length; i++)
        {
            if (_cursors[i] is not { } cursor) continue;
            if (lowest is null || cursor.Key.Span.SequenceCompareTo(lowest.Key.Span) < 0)
                (lowest, Family) = (cursor, (ColumnFamily)i);
        }
        return lowest is not null;
    }
}
