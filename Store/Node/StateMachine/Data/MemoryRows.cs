using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Rows in memory, in one <see cref="OrderedMap"/> for each column family.</summary>
internal sealed class MemoryRows : IRows
{
    private readonly OrderedMap[] _families;
    private readonly RowOwners? _owners;
    private bool _isDisposed;

    /// <param name="owners">Counts these rows and all that are made from them; null if nothing does.</param>
    public MemoryRows(RowOwners? owners = null)
        : this([new OrderedMap(), new OrderedMap(), new OrderedMap()], owners)
    {
    }

    public MemoryRows(OrderedMap[] families, RowOwners? owners)
    {
        (_families, _owners) = (families, owners);
        owners?.Add();
    }

    // No LINQ in the totals: they are read after every applied entry.
    public long Count => (long)_families[0].Count + _families[1].Count + _families[2].Count;

    public long KeyValueBytes => _families[0].KeyValueBytes + _families[1].KeyValueBytes + _families[2].KeyValueBytes;

    public long MemoryBytes => _families[0].MemoryBytes + _families[1].MemoryBytes + _families[2].MemoryBytes;

    public IRowsOnDisk? OnDisk => null;

    public OrderedMap this[ColumnFamily family] => _families[(int)family];

    public long CountOf(ColumnFamily family) => this[family].Count;

    public long CountDeadlines() => _families.Sum(family => (long)family.CountDeadlines());

    public long EarliestDeadline(ColumnFamily family) => this[family].EarliestDeadline;

    public void FindDue(ColumnFamily family, long timeMilliseconds, int most, List<byte[]> found) =>
        this[family].FindDue(timeMilliseconds, most, found);

    public bool TryGet(ColumnFamily family, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value, out RowHeader header)
    {
        bool found = this[family].TryGet(key, out byte[]? stored, out header);
        value = stored;
        return found;
    }

    public RowSummary? FindSummary(ColumnFamily family, ReadOnlySpan<byte> key) =>
        TryGet(family, key, out ReadOnlySpan<byte> value, out RowHeader header) ? new(header, value.Length) : null;

    public void Set(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header) =>
        this[family].Set(key, value, header);

    public void Add(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header) =>
        this[family].Set(key, value, header);

    public bool Remove(ColumnFamily family, ReadOnlySpan<byte> key) => this[family].Remove(key);

    public long RemoveRange(ColumnFamily family, KeyRange range, int mostListed, List<byte[]> listed)
    {
        OrderedMapCursor cursor = this[family].Cursor();
        bool found = cursor.SeekAtOrAfter(range.Start.Span);
        for (; found && range.Contains(cursor.Key); found = cursor.MoveNext())
        {
            listed.Add(cursor.Key);
            if (listed.Count <= mostListed) continue;
            listed.Clear();
            return this[family].RemoveRange(range);
        }
        // After a cut, the map would copy every node at its next write.
        foreach (byte[] key in listed) Remove(family, key);
        return listed.Count;
    }

    public IRowCursor Cursor(ColumnFamily family) => new MapRowCursor(this[family].Cursor());

    /// <remarks>Examines only a few hundred keys, regardless of the number of rows.</remarks>
    public byte[]? MiddleKey()
    {
        long half = KeyValueBytes / 2;
        long best = long.MaxValue;
        byte[]? middle = null;
        foreach (OrderedMap family in _families)
        {
            int place = PlaceAfter(family, half);
            for (int near = Math.Max(place - 1, 0); near <= place && near < family.Count; near++)
            {
                byte[] key = family.KeyAt(near);
                long below = BytesBelow(key);
                if (below == 0 || Math.Abs(below - half) >= best) continue;
                best = Math.Abs(below - half);
                middle = key;
            }
        }
        return middle?.AsSpan().ToArray();
    }

    public IRowView CutFrom(ReadOnlySpan<byte> key)
    {
        var upper = new OrderedMapSnapshot[_families.Length];
        for (int i = 0; i < upper.Length; i++) upper[i] = _families[i].CutFrom(key).Snapshot();
        return new MemoryRowView(upper, lenders: null, _owners);
    }

    public void Join(MemoryRows other, bool isAbove, long shiftMilliseconds)
    {
        for (int i = 0; i < _families.Length; i++)
        {
            other._families[i].ShiftDeadlines(shiftMilliseconds);
            _families[i].Join(other._families[i], isAbove);
        }
    }

    public IRowView View() =>
        new MemoryRowView(Array.ConvertAll(_families, family => family.Snapshot()), lenders: null, _owners);

    public IRowView Lend() =>
        new MemoryRowView(Array.ConvertAll(_families, family => family.Lend()), _families, _owners);

    public void Dispose()
    {
        if (!Interlocked.Exchange(ref _isDisposed, true)) _owners?.Remove();
    }

    /// <summary>
    /// The index of the first key in a column family that is preceded by more than the given number of bytes, counted
    /// across all families.
    /// </summary>
    private int PlaceAfter(OrderedMap family, long bytes)
    {
        int low = 0, high = family.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (BytesBelow(family.KeyAt(middle)) > bytes) high = middle;
            else low = middle + 1;
        }
        return low;
    }

    private long BytesBelow(byte[] key) => _families.Sum(family => family.BytesBelow(key));
}
