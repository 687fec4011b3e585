using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// What memory holds of one column family on disk: its totals, the rows that have changed since the last checkpoint,
/// and the deadlines that come next. Each map is null until it is needed, because a node may have many idle groups.
/// </summary>
internal sealed class ChangedRows(ColumnFamily family, RowTotals totals, long earliestSaved)
{
    /// <summary>The header of a row that was removed, while older layers may still hold it.</summary>
    public static readonly RowHeader Tombstone = new(ulong.MaxValue);

    /// <summary>The estimated heap use of a row in a map, beside its key and value.</summary>
    private const int RowBytes = 104;

    private OrderedMap? _latest;

    // The changes that a checkpoint is storing. They lie between the latest ones and the saved rows.
    private OrderedMap? _saving;

    /// <summary>
    /// Keys without their values. Invariant: it holds every changed row that has a deadline, and every other row in the
    /// <see cref="_window"/>.
    /// </summary>
    private OrderedMap? _deadlines;
    private DeadlineWindow _window = new(earliestSaved);

    // A read for the present window that a worker was given; null if there is none.
    private Task<FoundDeadlines>? _reading;

    public RowTotals Totals { get; private set; } = totals;

    public long UnsavedBytes => BytesOf(_latest) + BytesOf(_saving);

    public long MemoryBytes => UnsavedBytes + BytesOf(_deadlines);

    public long EarliestDeadline => Totals.Deadlines == 0
        ? long.MaxValue
        : Math.Min(_deadlines?.EarliestDeadline ?? long.MaxValue, _window.EarliestOutside);

    /// <summary>Starts from the changes of a view.</summary>
    public static ChangedRows From(ColumnFamily family, FamilyView view, long earliestSaved)
    {
        var rows = new ChangedRows(family, view.Totals, earliestSaved)
        {
            _latest = view.Latest is null ? null : new OrderedMap(view.Latest),
            _saving = view.Saving is null ? null : new OrderedMap(view.Saving),
        };
        rows.CancelSaving();
        rows.AddDeadlines(rows._latest);
        return rows;
    }

    /// <summary>Finds a key's change, which may be a <see cref="Tombstone"/>; false if it has not changed.</summary>
    public bool TryGet(ReadOnlySpan<byte> key, out byte[]? value, out RowHeader header)
    {
        (value, header) = (null, default);
        return (_latest is not null && _latest.TryGet(key, out value, out header))
            || (_saving is not null && _saving.TryGet(key, out value, out header));
    }

    /// <param name="old">The totals of the row that is replaced; zero if there is none.</param>
    public void Set(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header, RowTotals old)
    {
        (_latest ??= new OrderedMap()).Set(key, value, header);
        Totals += RowTotals.OfRow(key.Length + value.Length, header) - old;
        if (header.DeadlineMilliseconds != 0) AddDeadline(key, header.DeadlineMilliseconds);
        else if (old.Deadlines > 0) _deadlines?.Remove(key);
    }

    /// <param name="old">The totals of the row, which must exist.</param>
    /// <param name="mayBeSaved">Whether the saved rows can hold the key.</param>
    public void Remove(ReadOnlySpan<byte> key, RowTotals old, bool mayBeSaved)
    {
        if (mayBeSaved || _saving is not null) (_latest ??= new OrderedMap()).Set(key, [], Tombstone);
        else _latest!.Remove(key);
        Totals -= old;
        if (old.Deadlines > 0) _deadlines?.Remove(key);
    }

    /// <summary>Forgets the changes in a range. The caller hides the saved rows.</summary>
    /// <param name="removed">The totals of the range's rows.</param>
    public void RemoveRange(KeyRange range, RowTotals removed)
    {
        Totals -= removed;
        _latest?.RemoveRange(range);
        _saving?.RemoveRange(range);
        _deadlines?.RemoveRange(range);
    }

    public IRowCursor Cursor(SavedRows? saved) => new LayeredCursor(
        LayeredCursor.Over(_latest?.Cursor()), LayeredCursor.Over(_saving?.Cursor()), saved?.Cursor(family));

    /// <summary>Like <see cref="IRows.FindDue"/>, once <see cref="NextRead"/> returns null.</summary>
    public void FindDue(long timeMilliseconds, int most, List<byte[]> found)
    {
        if (Totals.Deadlines > 0) _deadlines?.FindDue(timeMilliseconds, most, found);
    }

    /// <inheritdoc cref="DeadlineWindow.ReadFor"/>
    public DeadlineRead? NextRead(KeyClip clip, long timeMilliseconds, int most)
    {
        if (_reading is { IsCompletedSuccessfully: true }) Add(_reading.Result, clip);
        return Totals.Deadlines == 0 ? null : _window.ReadFor(_deadlines, timeMilliseconds, most);
    }

    /// <summary>Notes that a worker does the <see cref="NextRead"/>.</summary>
    public void Expect(Task<FoundDeadlines> reading) => _reading = reading;

    /// <summary>Takes the result of the <see cref="NextRead"/>.</summary>
    public void Add(FoundDeadlines found, KeyClip clip)
    {
        foreach ((long deadline, byte[] key) in found.Rows)
            if (clip.Contains(family, key) && !TryGet(key, out _, out _)) AddDeadline(key, deadline);
        (_window, _reading) = (_window.With(found), null);
    }

    public FamilyView View() => new(_latest?.Snapshot(), _saving?.Snapshot(), Totals);

    /// <param name="upper">The totals of all rows from the key on.</param>
    public FamilyView CutFrom(ReadOnlySpan<byte> key, RowTotals upper)
    {
        Totals -= upper;
        _deadlines?.CutFrom(key);
        return new FamilyView(_latest?.CutFrom(key).Snapshot(), _saving?.CutFrom(key).Snapshot(), upper);
    }

    /// <summary>Takes over the rows of a neighbouring range.</summary>
    public void Join(OrderedMap other, bool isAbove)
    {
        if (other.Count == 0) return;
        Totals += new RowTotals(other.Count, other.KeyValueBytes, other.CountDeadlines());
        AddDeadlines(other);
        (_latest ??= new OrderedMap()).Join(other, isAbove);
    }

    /// <summary>Sets the changes so far aside for a checkpoint, and returns them; null if there are none.</summary>
    public OrderedMapSnapshot? BeginSaving()
    {
        (_saving, _latest) = (_latest, null);
        return _saving?.Snapshot();
    }

    /// <summary>Forgets the changes that the checkpoint has stored.</summary>
    public void EndSaving(long earliest)
    {
        (_saving, _deadlines, _window, _reading) = (null, null, new DeadlineWindow(earliest), null);
        AddDeadlines(_latest);
    }

    /// <summary>Keeps the changes of a failed checkpoint for the next one.</summary>
    public void CancelSaving()
    {
        if (_saving is null) return;
        OrderedMapCursor? cursor = _latest?.Cursor();
        for (bool found = cursor?.SeekFirst() == true; found; found = cursor!.MoveNext())
            _saving.Set(cursor!.Key, cursor.Value, cursor.Header);
        (_latest, _saving) = (_saving, null);
    }

    private static long BytesOf(OrderedMap? map) => map is null ? 0 : map.KeyValueBytes + ((long)map.Count * RowBytes);

    private void AddDeadline(ReadOnlySpan<byte> key, long deadline) =>
        (_deadlines ??= new OrderedMap()).Set(key, [], new RowHeader(0, deadline));

    private void AddDeadlines(OrderedMap? rows)
    {
        if (rows is null) return;
        List<byte[]> keys = [];
        rows.FindDue(long.MaxValue - 1, int.MaxValue, keys);
        foreach (byte[] key in keys)
            if (rows.TryGet(key, out _, out RowHeader header)) AddDeadline(key, header.DeadlineMilliseconds);
    }
}

/// <summary><see cref="ChangedRows"/> at one moment.</summary>
internal readonly record struct FamilyView(OrderedMapSnapshot? Latest, OrderedMapSnapshot? Saving, RowTotals Totals);
