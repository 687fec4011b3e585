using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Fills one page with a snapshot's rows, in the order of a backup.</summary>
internal sealed class ImagePage(GroupStateSnapshot image) : IDisposable
{
    private const int PageBytes = 256 << 10;

    private readonly int _mostBytes = Math.Min(PageBytes, image.Limits.ScanPageBytes);
    private readonly ByteBuffer _page = new((int)Math.Min(PageBytes, 2 * image.Rows.KeyValueBytes));
    private readonly IRowCursor?[] _cursors = new IRowCursor?[IRows.Families];

    public ReadOnlyMemory<byte> Bytes => _page.WrittenMemory;

    /// <summary>Encodes the next rows after a key and family. An empty page is the last.</summary>
    public static ReadOnlyMemory<byte> Read(GroupStateSnapshot image, ChangedKey after)
    {
        using var page = new ImagePage(image);
        page.TryAdd(KeyRange.All, after);
        return page.Bytes;
    }

    /// <summary>Goes to the first row from a key on that comes after a row that was read.</summary>
    public static bool Seek(RowWalk walk, ReadOnlySpan<byte> start, ChangedKey after)
    {
        bool found = walk.Seek(start);
        while (found && walk.Family <= after.Family && after.Key.Span.SequenceEqual(walk.Row.Key.Span))
            found = walk.MoveNext();
        return found;
    }

    /// <summary>Adds the row that a walk is on; false if the page is full.</summary>
    public bool TryAdd(RowWalk walk) => TryAdd(RowAt(walk.Row, walk.Family));

    /// <summary>Adds the rows of a range that come after a key; false if the page is full before its end.</summary>
    public bool TryAdd(KeyRange range, ChangedKey after)
    {
        using var walk = new RowWalk(image.Rows);
        bool found = Seek(walk, range.Contains(after.Key.Span) ? after.Key.Span : range.Start.Span, after);
        for (; found && range.Contains(walk.Row.Key.Span); found = walk.MoveNext())
            if (!TryAdd(walk)) return false;
        return true;
    }

    /// <summary>Adds a key's row, or a deletion if it has none; false if the page is full.</summary>
    public bool TryAdd(ChangedKey key)
    {
        IRowCursor cursor = _cursors[(int)key.Family] ??= image.Rows.Cursor(key.Family);
        return TryAdd(cursor.Find(key.Key.Span)
            ? RowAt(cursor, key.Family)
            : new BackupRow(key.Family, key.Key, default, Version: 0, TimeToLiveMilliseconds: 0));
    }

    public void Dispose() => Array.ForEach(_cursors, cursor => cursor?.Dispose());

    private bool TryAdd(in BackupRow row)
    {
        if (_page.Length > 0 && _page.Length + row.MostBytes > _mostBytes) return false;
        row.Write(_page);
        return true;
    }

    private BackupRow RowAt(IRowCursor cursor, ColumnFamily family)
    {
        RowHeader header = cursor.Header;
        long left = header.DeadlineMilliseconds == 0
            ? 0
            : Math.Clamp(header.DeadlineMilliseconds - image.GroupTimeMilliseconds, 1, FoundVersion.MaxMilliseconds);
        return new BackupRow(family, cursor.Key, cursor.Value, (long)GroupState.VersionOf(header), left);
    }
}
