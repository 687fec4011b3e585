namespace Orleans.Raft.KeyValue;

/// <summary>Reads a snapshot's rows in the order of a backup.</summary>
internal static class ImagePage
{
    private const int PageBytes = 256 << 10;

    /// <summary>Encodes the next rows after a key and family. An empty page is the last.</summary>
    public static ReadOnlyMemory<byte> Read(GroupStateSnapshot image, ReadOnlySpan<byte> key, ColumnFamily family)
    {
        using var walk = new RowWalk(image.Rows);
        bool found = walk.Seek(key);
        while (found && walk.Family <= family && key.SequenceEqual(walk.Row.Key.Span)) found = walk.MoveNext();

        int mostBytes = Math.Min(PageBytes, image.Limits.ScanPageBytes);
        var page = new ByteBuffer((int)Math.Min(mostBytes, 2 * image.Rows.KeyValueBytes));
        for (; found; found = walk.MoveNext())
        {
            BackupRow row = RowAt(walk.Row, walk.Family, image.GroupTimeMilliseconds);
            if (page.Length > 0 && page.Length + row.MostBytes > mostBytes) break;
            row.Write(page);
        }
        return page.WrittenMemory;
    }

    private static BackupRow RowAt(IRowCursor cursor, ColumnFamily family, long timeMilliseconds)
    {
        RowHeader header = cursor.Header;
        long left = header.DeadlineMilliseconds == 0
            ? 0
            : Math.Clamp(header.DeadlineMilliseconds - timeMilliseconds, 1, FoundVersion.MaxMilliseconds);
        return new BackupRow(family, cursor.Key, cursor.Value, (long)GroupState.VersionOf(header), left);
    }
}
