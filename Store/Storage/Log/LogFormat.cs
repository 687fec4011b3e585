using System.Buffers.Binary;
using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// The format of a log segment, version 2, little-endian. A segment starts with a <see cref="FileHeader"/> that holds
/// the segment id (8 bytes) and the store id (16). Batches follow, each aligned to 8 bytes. A batch consists of: magic
/// (4), checksum of the rest of the batch (4), segment id (8), sequence (8), first segment still needed (8), body
/// length (4), flags (4), body. The checksum is seeded with the store id, so neither another store's batch nor a stored
/// value that looks like a batch passes the check.
/// </summary>
internal static class LogFormat
{
    /// <summary>The current format version. Version 1 had no replica ids and is no longer supported.</summary>
    public const int Version = 2;

    public const int SegmentHeaderBytes = FileHeader.Bytes;
    public const int BatchHeaderBytes = 40;

    /// <summary>Size of a seal: a batch without a body, which says that the log goes on in the next segment. Every
    /// segment keeps room for one.</summary>
    public const int SealBytes = BatchHeaderBytes;

    /// <summary>Size of the pages in which operating systems keep files in memory and write them.</summary>
    public const int PageBytes = 4096;

    public const int MetaBytes = 1 + 4 + 8 + 8 + 8 + 8 + 8 + 8 + 1 + 8 + 8 + 8 + 4;
    public const int EntriesHeaderBytes = 1 + 4 + 8 + 4;
    public const int EntryHeaderBytes = 8 + 1 + 4;
    public const int FormationHeaderBytes = 1 + 4;

    private const uint SealFlag = 1;

    public static ReadOnlySpan<byte> SegmentMagic => "ORAFTLOG"u8;

    public static ReadOnlySpan<byte> BatchMagic => "rBt\u0001"u8;

    public static int EntryBytes(in LogEntry entry) => EntryHeaderBytes + entry.Payload.Length;

    public static long EntriesBytes(ReadOnlySpan<LogEntry> entries)
    {
        long bytes = entries.IsEmpty ? 0 : EntriesHeaderBytes;
        foreach (ref readonly LogEntry entry in entries) bytes += EntryBytes(entry);
        return bytes;
    }

    public static int FormationBytes(ReadOnlySpan<byte> formation) =>
        (FormationNote.SeparateBytes(formation) > 0 ? 2 : 1) * FormationHeaderBytes + formation.Length;

    public static uint Seed(StoreId store)
    {
        Span<byte> bytes = stackalloc byte[16];
        store.Value.TryWriteBytes(bytes);
        return Crc32C.Compute(bytes);
    }

    public static byte[] SegmentHeader(ulong id, StoreId store)
    {
        byte[] header = new byte[SegmentHeaderBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(header.AsSpan(FileHeader.OwnOffset), id);
        store.Value.TryWriteBytes(header.AsSpan(FileHeader.OwnOffset + 8));
        FileHeader.Seal(header, SegmentMagic, Version);
        return header;
    }

    /// <summary>Throws unless the header is valid and has the given segment id and store id.</summary>
    public static void CheckSegmentHeader(string path, ReadOnlySpan<byte> header, ulong id, StoreId store)
    {
        FileHeader.Check(path, header, SegmentMagic, Version, Version);
        ulong foundId = BinaryPrimitives.ReadUInt64LittleEndian(header[FileHeader.OwnOffset..]);
        var foundStore = new StoreId(new Guid(header.Slice(FileHeader.OwnOffset + 8, 16)));
        if (foundStore != store)
        {
            throw Corruption.Found(path, FileHeader.OwnOffset,
                $"it belongs to store {foundStore}, this directory is store {store}; was it copied from another node?");
        }
        if (foundId != id)
            throw Corruption.Found(path, FileHeader.OwnOffset,
                $"its header says that it is segment {foundId}, which does not match its file name");
    }

    /// <summary>Completes a batch whose body is in place.</summary>
    public static void SealBatch(Span<byte> batch, int bodyLength, in BatchHeader header, uint seed)
    {
        BatchMagic.CopyTo(batch);
        BinaryPrimitives.WriteUInt64LittleEndian(batch[8..], header.SegmentId);
        BinaryPrimitives.WriteUInt64LittleEndian(batch[16..], header.Sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(batch[24..], header.FirstSegment);
        BinaryPrimitives.WriteInt32LittleEndian(batch[32..], bodyLength);
        BinaryPrimitives.WriteUInt32LittleEndian(batch[36..], header.IsSeal ? SealFlag : 0);
        uint checksum = Crc32C.Append(seed, batch[8..(BatchHeaderBytes + bodyLength)]);
        BinaryPrimitives.WriteUInt32LittleEndian(batch[4..], checksum);
    }

    /// <summary>Whether an undamaged batch of the given segment begins at the offset.</summary>
    public static bool TryReadBatch(
        ReadOnlySpan<byte> segment, int offset, ulong segmentId, uint seed, out BatchHeader header, out int bodyLength,
        FaultPoints faults = default)
    {
        header = default;
        bodyLength = 0;
        if (segment.Length - offset < BatchHeaderBytes) return false;
        ReadOnlySpan<byte> batch = segment[offset..];
        if (!batch[..4].SequenceEqual(BatchMagic)) return false;
        if (BinaryPrimitives.ReadUInt64LittleEndian(batch[8..]) != segmentId) return false;
        bodyLength = BinaryPrimitives.ReadInt32LittleEndian(batch[32..]);
        if (bodyLength < 0 || bodyLength > batch.Length - BatchHeaderBytes) return false;
        uint checksum = Crc32C.Append(seed, batch[8..(BatchHeaderBytes + bodyLength)]);
        if (checksum != BinaryPrimitives.ReadUInt32LittleEndian(batch[4..])
            && !faults.Has(FaultPoint.LogChecksumIgnored)) return false;
        header = new BatchHeader(segmentId, BinaryPrimitives.ReadUInt64LittleEndian(batch[16..]),
            BinaryPrimitives.ReadUInt64LittleEndian(batch[24..]),
            (BinaryPrimitives.ReadUInt32LittleEndian(batch[36..]) & SealFlag) != 0);
        return true;
    }

    /// <summary>Whether the bytes begin with a batch of the given segment, complete or not.</summary>
    public static bool LooksLikeBatch(ReadOnlySpan<byte> bytes, ulong segmentId) =>
        bytes.Length >= BatchHeaderBytes && bytes.StartsWith(BatchMagic)
        && BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]) == segmentId;

    /// <summary>Rounds up to a multiple of 8, where batches begin.</summary>
    public static int Align(int length) => (length + 7) & ~7;
}

/// <param name="Sequence">Grows by one per batch over the whole life of the log.</param>
/// <param name="FirstSegment">Once this batch is durable, segments with a lower id are no longer needed.</param>
/// <param name="IsSeal">The next batch is the first one of the next segment.</param>
internal readonly record struct BatchHeader(ulong SegmentId, ulong Sequence, ulong FirstSegment, bool IsSeal);

/// <summary>The kinds of record in a batch. A new kind needs a new file version.</summary>
internal enum RecordKind : byte
{
    /// <summary>All state of a group except its entries. The group's latest record of this kind wins.</summary>
    Meta = 1,

    /// <summary>Entries that a replica wrote. They replace all that are stored from the first one's index on.</summary>
    Entries = 2,

    /// <summary>Entries from an old segment that are still live, written once more at the head of the log. They replace
    /// nothing.</summary>
    Carried = 3,

    /// <summary>The formation record, or its <see cref="FormationNote"/>. The latest formation record wins.</summary>
    Formation = 4,
}

/// <summary>How a snapshot in a <see cref="RecordKind.Meta"/> record affects the entries.</summary>
internal enum SnapshotEffect : byte
{
    /// <summary>There is no snapshot.</summary>
    None = 0,

    /// <summary>Entries up to the snapshot are no longer needed.</summary>
    Covers = 1,

    /// <summary>The snapshot came from the leader, and all stored entries are discarded.</summary>
    Replaces = 2,

    /// <summary>The replica was removed. There is no snapshot, and all stored entries are discarded.</summary>
    Removes = 3,
}
