using System.Text.Json;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>Answers a <see cref="UsageRequest"/>. It keeps nothing between two pages, and wakes no group.</summary>
internal static class UsageReader
{
    // A page takes a few milliseconds of a turn, or far less than an attempt's timeout on a worker.
    private const int MaxRows = 20_000;
    private const int MaxBytes = 4 << 20;
    private const int MaxPrefixes = 1000;

    /// <summary>A key's prefix is at most so much longer than the one that was asked for.</summary>
    private const int MaxAddedBytes = 256;

    /// <summary>Has the entries of grains' collections.</summary>
    private const ColumnFamily EntryFamily = ColumnFamily.Lock;

    /// <summary>Call it within the replica's turn.</summary>
    public static async Task AnswerAsync(Replica replica, RequestInput input, UsageRequest asked)
    {
        byte[]? answer = null;
        if (asked.From is { } from)
        {
            if (await ReadAsync(replica, asked.Prefix, from) is { } page)
                answer = JsonSerializer.SerializeToUtf8Bytes(page, ActivityJson.Default.UsagePage);
        }
        // An older gateway passes the request to the leader, whichever node it names.
        else if (asked.Node == replica.Host.Name && await MeasureAsync(replica.Host) is { } directory)
        {
            answer = JsonSerializer.SerializeToUtf8Bytes(directory, ActivityJson.Default.DirectoryUsage);
        }
        replica.Answer(input, answer is null
            ? GroupReply.Of(GroupReplyStatus.Unavailable, replica.Leader)
            : new GroupReply(GroupReplyStatus.Answered, answer, replica.Leader));
    }

    /// <summary>
    /// The length of the prefix under which a key is listed: up to the next slash or colon after the given prefix. The
    /// store's own keys are listed by their folder, and those of grain states by their grain type.
    /// </summary>
    /// <param name="isClosed">Whether all keys with that prefix are listed under it.</param>
    internal static int LengthOfPrefix(ReadOnlySpan<byte> key, int given, out bool isClosed)
    {
        int slashes = key.StartsWith("~orleans/grains/"u8) ? 5 : key.StartsWith("~orleans/"u8) ? 2 : 0;
        slashes -= key[..given].Count((byte)'/');
        key = key[..Math.Min(key.Length, given + MaxAddedBytes)];
        int length = given;
        do
        {
            ReadOnlySpan<byte> rest = key[length..];
            int separator = slashes > 0 ? rest.IndexOf((byte)'/') : rest.IndexOfAny("/:"u8);
            isClosed = separator >= 0;
            length += separator + 1;
        }
        while (isClosed && --slashes > 0);
        return length;
    }

    private static async Task<UsagePage?> ReadAsync(Replica replica, byte[] prefix, UsagePlace from)
    {
        GroupDescriptor group = replica.State.Descriptor;
        using IRowView rows = replica.State.Rows.Lend();
        if (from is { Family: ColumnFamily.Default, Key: [] } && FindSolePrefix(group, prefix) is { } sole)
            return SumWhole(rows, group, sole);
        return replica.State.Rows.OnDisk is { } disk
            ? await replica.TryReadAsync(disk, () => Scan(rows, group, prefix, from, MaxBytes))
            : Scan(rows, group, prefix, from, long.MaxValue);
    }

    /// <summary>Most groups of a large store lie within one prefix, and their totals are known. Else null.</summary>
    private static byte[]? FindSolePrefix(GroupDescriptor group, byte[] prefix)
    {
        if (!group.Start.AsSpan().StartsWith(prefix)) return null;
        byte[] listed = group.Start[..LengthOfPrefix(group.Start, prefix.Length, out bool isClosed)];
        return isClosed && group.End.AsSpan().StartsWith(listed) ? listed : null;
    }

    /// <summary>A family in which entries may lie among other rows is left to the next pages.</summary>
    private static UsagePage SumWhole(IRowView rows, GroupDescriptor group, byte[] listed)
    {
        bool areEntries = StateSplits.AreAmongEntries(group.Start, group.End);
        bool isMixed = !areEntries && listed.AsSpan().StartsWith(StateSplits.Root) && rows.CountOf(EntryFamily) > 0;
        PrefixRows[] sums = [.. Enum.GetValues<ColumnFamily>()
            .Where(family => rows.CountOf(family) > 0 && !(isMixed && family == EntryFamily))
            .Select(family => new PrefixRows(listed, family, rows.CountOf(family), rows.BytesOf(family),
                areEntries && family == EntryFamily ? rows.BytesOf(family) : 0))];
        return new UsagePage(group.RangeVersion, rows.KeyValueBytes, sums, isMixed ? new(EntryFamily, []) : null);
    }

    private static UsagePage Scan(IRowView rows, GroupDescriptor group, byte[] prefix, UsagePlace from, long maxBytes)
    {
        List<PrefixRows> found = [];
        (long allRows, long allBytes) = (0, 0);
        int families = FindSolePrefix(group, prefix) is null ? IRows.Families : (int)EntryFamily + 1;
        for (ColumnFamily family = from.Family; (int)family < families; family++)
        {
            using IRowCursor cursor = rows.Cursor(family);
            bool isOnRow = cursor.SeekAtOrAfter(family == from.Family && from.Key is not [] ? from.Key : prefix);
            while (isOnRow && cursor.Key.Span.StartsWith(prefix))
            {
                if (IsFull() || found.Count == MaxPrefixes) return Page(new UsagePlace(family, cursor.Key.ToArray()));
                byte[] listed = PrefixOf(cursor).ToArray();
                (long rowsBefore, long bytesBefore, long entryBytes) = (allRows, allBytes, 0);
                do
                {
                    long bytes = cursor.Key.Length + cursor.ValueBytes;
                    (allRows, allBytes) = (allRows + 1, allBytes + bytes);
                    if (family == EntryFamily && StateSplits.IsEntry(cursor.Key.Span)) entryBytes += bytes;
                    isOnRow = cursor.MoveNext();
                }
                while (isOnRow && !IsFull() && cursor.Key.Span.StartsWith(listed)
                    && PrefixOf(cursor).Length == listed.Length);
                found.Add(new PrefixRows(listed, family, allRows - rowsBefore, allBytes - bytesBefore, entryBytes));
            }
        }
        return Page(next: null);

        bool IsFull() => allRows >= MaxRows || allBytes >= maxBytes;

        ReadOnlySpan<byte> PrefixOf(IRowCursor cursor) =>
            cursor.Key.Span[..LengthOfPrefix(cursor.Key.Span, prefix.Length, out _)];

        UsagePage Page(UsagePlace? next) => new(group.RangeVersion, rows.KeyValueBytes, found, next);
    }

    /// <summary>Null if the directory cannot be listed. The node reports a failing disk by itself.</summary>
    private static async Task<DirectoryUsage?> MeasureAsync(IReplicaHost host)
    {
        StorageStatus status = host.Storage.Status;
        // A database has no files to measure, but knows what it has stored.
        (long rows, long log, long other) = (
            host.Storage.Replicas.Sum(stored => stored.Snapshot?.LengthBytes ?? 0)
                + (host.States.Engine?.Engine.Status.DiskBytes ?? 0),
            status.LogBytes, 0);
        try
        {
            if (host.Storage is NodeStorage { Disk: LocalDisk disk })
                (rows, log, other) = await disk.MeasureFilesAsync();
        }
        catch (Exception failure) when (failure is IOException or ObjectDisposedException)
        {
            return null;
        }
        long needed = Math.Min(log, status.LiveBytes);
        return new DirectoryUsage(rows, needed, log - needed, other);
    }
}
