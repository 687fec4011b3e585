using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>A view of <see cref="DiskRows"/>: their changes in memory, above a snapshot of the engine.</summary>
internal sealed class DiskRowView : IRowView
{
    private readonly EngineAccess _access;
    private readonly FamilyView[] _families;
    private readonly SavedRows? _saved;
    private bool _isDisposed;

    /// <param name="saved">Its source is pinned, and belongs to this view.</param>
    public DiskRowView(EngineAccess access, FamilyView[] families, SavedRows? saved)
    {
        (_access, _families, _saved) = (access, families, saved);
        access.Owners.Add();
    }

    public long MemoryBytes =>
        _families.Sum(family => (family.Latest?.MemoryBytes ?? 0) + (family.Saving?.MemoryBytes ?? 0));

    public long KeyValueBytes => _families.Sum(family => family.Totals.Bytes);

    public long CountOf(ColumnFamily family) => _families[(int)family].Totals.Count;

    public long BytesOf(ColumnFamily family) => _families[(int)family].Totals.Bytes;

    public IRowCursor Cursor(ColumnFamily family)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        (OrderedMapSnapshot? latest, OrderedMapSnapshot? saving, _) = _families[(int)family];
        return new LayeredCursor(
            LayeredCursor.Over(latest?.Cursor()), LayeredCursor.Over(saving?.Cursor()), _saved?.Cursor(family));
    }

    public IRows Fork()
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        ChangedRows[] families = [.. _families.Select((family, i) =>
            ChangedRows.From((ColumnFamily)i, family, _saved?.Earliest[i] ?? long.MaxValue))];
        return new DiskRows(_access, families, _saved is null
            ? null
            : _saved with { Source = _saved.Source.Share(), CacheOwner = _access.Cache.NewOwner() });
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, true)) return;
        _saved?.Source.Release();
        _access.Owners.Remove();
    }
}
