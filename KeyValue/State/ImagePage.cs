namespace Orleans.Raft.KeyValue;

/// <summary>Reads a snapshot's rows in the order of a backup.</summary>
internal static class ImagePage
{
    private const int PageBytes = 256 << 10;

    /// <summary>Encodes the next rows after a key and family. An empty page is the last.</summary>
    public static ReadOnlyMemory<byte> Read(GroupStateSnapshot image, ReadOnlySpan<byte> key, ColumnFamily family)
    {
        var cursors = new OrderedMapCursor?[image.Families.Length];
        for (int i = 0; i < cursors.Length; i++)
        {
            OrderedMapCursor cursor = image.Families[i].Cursor();
            bool found = cursor.SeekAtOrAfter(key);
            if (found && i <= (int)family && key.SequenceEqual(cursor.Key)) found = cursor.MoveNext();
            if (found) cursors[i] = cursor;
        }
        int mostBytes = Math.Min(PageBytes, image.Limits.ScanPageBytes);
        var page = new ByteBuffer((int)Math.Min(mostBytes, image.MemoryBytes));
        while (FindLowest(cursors) is >= 0 and var next)
        {
            BackupRow row = RowAt(cursors[next]!, (ColumnFamily)next, image.GroupTimeMilliseconds);
            if (page.Length > 0 && page.Length + row.MostBytes > mostBytes) break;
            row.Write(page);
            if (!cursors[next]!.MoveNext()) cursors[next] = null;
        }
        return page.WrittenMemory;
    }

    private static int FindLowest(OrderedMapCursor?[] cursors)
    {
        int lowest = -1;
        for (int i = 0; i < cursors.Length; i++)
        {
            if (cursors[i] is not { } cursor) continue;
            if (lowest < 0 || cursor.Key.AsSpan().SequenceCompareTo(cursors[lowest]!.Key) < 0) lowest = i;
        }
        return lowest;
    }

    private static BackupRow RowAt(OrderedMapCursor cursor, ColumnFamily family, long timeMilliseconds)
    {
        RowHeader header = cursor.Header;
        long left = header.DeadlineMilliseconds == 0
            ? 0
            : Math.Clamp(header.DeadlineMilliseconds - timeMilliseconds, 1, FoundVersion.MaxMilliseconds);
        return new BackupRow(family, cursor.Key, cursor.Value, (long)GroupState.VersionOf(header), left);
    }
}
