using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Rows on disk. The changes since the last checkpoint are in memory, above the rows that it saved in the engine, with
/// the node's cache between them. Only a checkpoint writes to the engine.
/// </summary>
/// <remarks>
/// These rows read the engine's latest data, because a snapshot of an idle group would keep the old rows of all other
/// groups alive. That is safe while a checkpoint writes, because the changes in memory hide every key that it touches.
/// </remarks>
internal sealed partial class DiskRows : IRows, IRowsOnDisk
{
    [ThreadStatic]
    private static ByteBuffer? t_value;

    [ThreadStatic]
    private static ByteBuffer? t_summary;

    private readonly EngineAccess _access;
    private readonly ChangedRows[] _families;

    // Null before the first checkpoint. After a split this is a snapshot of the parent's space until then.
    private SavedRows? _saved;

    // The clip that the saved rows get when the running checkpoint ends; null if none runs.
    private KeyClip? _nextClip;
    private CacheTicket _ticket = new();

    // Counts the changes, to tell whether the totals of a prepared cut are still right.
    private long _changes;
    private (byte[] Key, long Changes, Task<RowTotals[]> Totals)? _cut;

    // The most bytes that a checkpoint has saved since the engine was last asked to reclaim space.
    private long _peakBytes;
    private bool _isDisposed;

    /// <param name="saved">Its source belongs to these rows.</param>
    /// <param name="totals">The totals of the saved rows; null if there are none.</param>
    public DiskRows(EngineAccess access, SavedRows? saved = null, RowTotals[]? totals = null)
        : this(access, [.. Enumerable.Range(0, IRows.Families).Select(i =>
            new ChangedRows((ColumnFamily)i, totals?[i] ?? default, saved?.Earliest[i] ?? long.MaxValue))], saved)
    {
    }

    public DiskRows(EngineAccess access, ChangedRows[] families, SavedRows? saved)
    {
        (_access, _families, _saved) = (access, families, saved);
        _peakBytes = saved?.Source.Lease is null ? 0 : KeyValueBytes;
        access.Owners.Add();
    }

    public long Count => Totals.Count;

    public long KeyValueBytes => Totals.Bytes;

    public long MemoryBytes => _families[0].MemoryBytes + _families[1].MemoryBytes + _families[2].MemoryBytes;

    public long UnsavedBytes => _families[0].UnsavedBytes + _families[1].UnsavedBytes + _families[2].UnsavedBytes;

    public IRowsOnDisk OnDisk => this;

    public TimeSpan ShortestCheckInterval => _access.ShortestCheckInterval;

    private RowTotals Totals => _families[0].Totals + _families[1].Totals + _families[2].Totals;

    public long CountOf(ColumnFamily family) => _families[(int)family].Totals.Count;

    public long CountDeadlines() => Totals.Deadlines;

    public long EarliestDeadline(ColumnFamily family) => _families[(int)family].EarliestDeadline;

    public bool TryGet(ColumnFamily family, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value, out RowHeader header)
    {
        value = default;
        if (_families[(int)family].TryGet(key, out byte[]? changed, out header))
        {
            if (header == ChangedRows.Tombstone)
            {
                header = default;
                return false;
            }
            value = changed;
            return true;
        }
        if (_saved is not { } saved || !saved.Clip.Contains(family, key)) return false;

        ByteBuffer stored = t_value ??= new ByteBuffer();
        stored.Clear();
        if (!_access.Cache.TryGet(saved.CacheOwner + (int)family, key, stored))
        {
            _access.CountUnfetched();
            saved.Get(family, key, stored);
            _access.Cache.Put(saved.CacheOwner + (int)family, key, stored.Written);
        }
        if (stored.Length > 0) value = EngineFormat.ReadRowValue(stored.Written, out header);
        return stored.Length > 0;
    }

    public RowSummary? FindSummary(ColumnFamily family, ReadOnlySpan<byte> key)
    {
        if (_families[(int)family].TryGet(key, out byte[]? changed, out RowHeader header))
            return header == ChangedRows.Tombstone ? null : new RowSummary(header, changed!.Length);
        if (_saved is not { } saved || !saved.Clip.Contains(family, key)) return null;
        if (_access.Cache.TryGetSummary(saved.CacheOwner + (int)family, key, out RowSummary? cached)) return cached;

        _access.CountUnfetched();
        ByteBuffer stored = t_summary ??= new ByteBuffer();
        stored.Clear();
        CachedForm form = saved.GetSummaryOrRow(family, key, stored);
        _access.Cache.Put(saved.CacheOwner + (int)family, key, stored.Written, form: form);
        return form.Summarize(stored.Written);
    }

    /// <summary>Whether a row or its summary can be found without the disk. If it is cached, it then counts as used.
    /// </summary>
    public bool IsInMemory(ColumnFamily family, ReadOnlySpan<byte> key, bool needsValue) =>
        _saved is not { } saved || _access.Cache.Touch(saved.CacheOwner + (int)family, key, needsValue)
        || !saved.Clip.Contains(family, key) || _families[(int)family].TryGet(key, out _, out _);

    public void Set(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header)
    {
        RowTotals old = TotalsOf(family, key);
        NoteChange(family, key, old, RowTotals.OfRow(key.Length + value.Length, header));
        _families[(int)family].Set(key, value, header, old);
    }

    public void Add(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header)
    {
        NoteChange(family, key, old: default, RowTotals.OfRow(key.Length + value.Length, header));
        _families[(int)family].Set(key, value, header, old: default);
    }

    public bool Remove(ColumnFamily family, ReadOnlySpan<byte> key)
    {
        RowTotals old = TotalsOf(family, key);
        if (old.Count == 0) return false;
        NoteChange(family, key, old, row: default);
        _families[(int)family].Remove(key, old, mayBeSaved: _saved is not null);
        return true;
    }

    public IRowCursor Cursor(ColumnFamily family) => _families[(int)family].Cursor(_saved);

    /// <remarks>Reads half of the rows.</remarks>
    public byte[]? MiddleKey()
    {
        using IRowView view = View();
        return RowWalk.FindMiddleKey(view);
    }

    /// <summary>Counts the rows from a key on, on a worker, for <see cref="CutFrom"/>.</summary>
    public Task PrepareCutAsync(byte[] key)
    {
        if (FindCountedFrom(key) is not null) return Task.CompletedTask;
        _cut = (key, _changes, CountAsync(View()));
        return _cut.Value.Totals;

        async Task<RowTotals[]> CountAsync(IRowView view)
        {
            using (view) return await RunAsync(() => RowTotals.From(view, key));
        }
    }

    /// <remarks>Nothing is copied before the first checkpoint of rows that are forked from the result.</remarks>
    public IRowView CutFrom(ReadOnlySpan<byte> key)
    {
        RowTotals[] upper = CountFrom(key);
        SavedRows? pinned = _saved is null ? null : Pin(_saved) with { Clip = _saved.Clip.From(key) };
        var families = new FamilyView[IRows.Families];
        for (int i = 0; i < families.Length; i++) families[i] = _families[i].CutFrom(key, upper[i]);
        _saved = _saved is null ? null : _saved with { Clip = _saved.Clip.Below(key) };
        _nextClip = _nextClip?.Below(key);
        _changes++;
        _survey = null;
        _counts?.Clear();
        return new DiskRowView(_access, families, pinned);
    }

    public void Join(MemoryRows other, bool isAbove, long shiftMilliseconds)
    {
        _changes++;
        _survey = null;
        _counts?.Clear();
        for (int i = 0; i < _families.Length; i++)
        {
            other[(ColumnFamily)i].ShiftDeadlines(shiftMilliseconds);
            _families[i].Join(other[(ColumnFamily)i], isAbove);
        }
    }

    public IRowView View() => new DiskRowView(
        _access, Array.ConvertAll(_families, family => family.View()), _saved is null ? null : Pin(_saved));

    public IRowView Lend() => View();

    /// <summary>The space of these rows as it is now; null if they have none of their own. The caller releases it.
    /// </summary>
    public RowSource? PinCheckpoint() => _saved?.Source is { Lease: not null } source ? source.Pin() : null;

    public IRowFetch BeginFetch() => new RowFetch(_access, this, _saved, _ticket);

    public Task<T> RunAsync<T>(Func<T> work) => _access.Engine.RunAsync(work, isUrgent: false);

    public TimeSpan PauseAfterCheck(int bytes, TimeSpan now) => _access.PauseAfterCheck(bytes, now);

    /// <summary>Sets the changes so far aside, to be saved. <see cref="EndSaving"/> must follow.</summary>
    /// <param name="newSpace">Leases a space, if these rows have none of their own yet.</param>
    /// <param name="level">The level of the state that the checkpoint stores.</param>
    public RowSaving BeginSaving(Func<SpaceLease> newSpace, FeatureLevel level)
    {
        Invariant.Require(_nextClip is null, "cannot save rows that are being saved");
        _ticket.Void();
        _ticket = new CacheTicket();
        _nextClip = KeyClip.Whole;
        bool hasShrunk = KeyValueBytes < _peakBytes * 3 / 4;
        _peakBytes = hasShrunk ? KeyValueBytes : Math.Max(_peakBytes, KeyValueBytes);
        RowSource target = _saved?.Source.Lease is null
            ? new RowSource(_access.Engine, newSpace())
            : _saved.Source.Share();
        return new RowSaving(_access, Array.ConvertAll(_families, family => family.BeginSaving()),
            _saved is null ? null : _saved with { Source = _saved.Source.Share() }, target)
        {
            Totals = Array.ConvertAll(_families, family => family.Totals),
            Level = level,
            ChangedBytes = UnsavedBytes,
            HasShrunk = hasShrunk,
            RemovedBytes = RemovedBytes,
        };
    }

    /// <summary>Forgets the changes if they were saved, and otherwise keeps them.</summary>
    /// <param name="saving">Must not be writing any more. It is disposed.</param>
    public void EndSaving(RowSaving saving)
    {
        if (saving.Result is { } result && !_isDisposed)
        {
            _saved?.Source.Release();
            _saved = result with { Source = result.Source.Share(), Clip = _nextClip! };
            RemovedBytes -= saving.RemovedBytes;
            for (int i = 0; i < _families.Length; i++) _families[i].EndSaving(result.Earliest[i]);
        }
        else if (!_isDisposed)
        {
            foreach (ChangedRows family in _families) family.CancelSaving();
        }
        _nextClip = null;
        saving.Dispose();
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, true)) return;
        _saved?.Source.Release();
        _access.Owners.Remove();
    }

    private static SavedRows Pin(SavedRows saved) => saved with { Source = saved.Source.Pin() };

    private RowTotals TotalsOf(ColumnFamily family, ReadOnlySpan<byte> key) =>
        FindSummary(family, key) is { } row ? RowTotals.OfRow(key.Length + row.ValueBytes, row.Header) : default;

    private RowTotals[] CountFrom(ReadOnlySpan<byte> key)
    {
        if (FindCountedFrom(key) is { } counted) return counted;
        if (_cut is { Totals.IsCompletedSuccessfully: true } cut && cut.Changes == _changes
            && key.SequenceEqual(cut.Key))
            return cut.Totals.Result;
        using IRowView view = View();
        return RowTotals.From(view, key);
    }
}
