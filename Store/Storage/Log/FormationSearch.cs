using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// Finds the formation record in a log that another process may be writing to. The record only ever moves to a newer
/// segment, and the old segment is removed only after the copy is written. A search from the oldest segment to the
/// newest therefore cannot miss the record.
/// </summary>
internal static class FormationSearch
{
    /// <returns>The oldest record that is left; null if there is none.</returns>
    public static async ValueTask<byte[]?> RunAsync(IDisk disk, StoreId store)
    {
        uint seed = LogFormat.Seed(store);
        for (ulong? id = await FindNextAsync(disk, 0); id is not null; id = await FindNextAsync(disk, id.Value))
        {
            if (Find(await ReadAsync(disk, id.Value), id.Value, seed) is { } record) return record;
        }
        return null;
    }

    /// <summary>The oldest segment after <paramref name="last"/>; null if there is none.</summary>
    private static async ValueTask<ulong?> FindNextAsync(IDisk disk, ulong last) =>
        (await disk.ListAsync(DataDirectory.LogDirectory))
            .Select(name => SegmentSupply.TryParseName(name, out ulong id) && id > last ? id : (ulong?)null).Min();

    private static async ValueTask<byte[]> ReadAsync(IDisk disk, ulong id)
    {
        try
        {
            await using IDiskFile file = await disk.OpenAsync(LogSegment.PathOf(id), create: false);
            byte[] content = new byte[Math.Min(await file.GetLengthAsync(), Array.MaxLength)];
            await file.ReadAsync(0, content);
            return content;
        }
        // The other process no longer needs this segment, and has removed it since it was listed.
        catch (DiskException failure) when (failure.Failure == DiskFailure.NotFound)
        {
            return [];
        }
    }

    private static byte[]? Find(ReadOnlySpan<byte> segment, ulong id, uint seed)
    {
        int offset = LogFormat.SegmentHeaderBytes;
        while (LogFormat.TryReadBatch(segment, offset, id, seed, out _, out int bodyBytes))
        {
            ReadOnlySpan<byte> body = segment.Slice(offset + LogFormat.BatchHeaderBytes, bodyBytes);
            var reader = new RecordReader(body, LogSegment.PathOf(id), offset);
            while (!reader.AtEnd)
            {
                if (ReadRecord(ref reader) is { } formation && !FormationNote.IsSeparate(formation)) return formation;
            }
            offset += LogFormat.Align(LogFormat.BatchHeaderBytes + bodyBytes);
        }
        return null;
    }

    /// <returns>Null if the record is not a formation record.</returns>
    private static byte[]? ReadRecord(ref RecordReader reader)
    {
        RecordKind kind = reader.ReadKind();
        switch (kind)
        {
            case RecordKind.Formation:
                return reader.ReadBytes();
            case RecordKind.Meta:
                reader.ReadMeta(reader.ReadGroup(), out _);
                return null;
            case RecordKind.Entries or RecordKind.Carried:
                reader.ReadGroup();
                ulong first = reader.ReadNumber();
                for (int left = reader.ReadCount(); left > 0; left--) reader.ReadEntry(new LogIndex(first));
                return null;
            default:
                throw reader.Malformed($"record kind {(byte)kind} is unknown");
        }
    }
}
