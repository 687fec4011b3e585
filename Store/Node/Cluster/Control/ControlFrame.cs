using System.Buffers.Binary;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The bytes of a <see cref="ControlMessage"/>: magic u32, CRC-32C of all that follows u32, version u8, cluster 16,
/// from store 16, to store 16, and two blocks. The first is the message as <see cref="ControlJson"/> writes it. The
/// second holds the bulk of a large message, and is otherwise empty.
/// </summary>
internal static class ControlFrame
{
    public const int MaxBytes = 16 << 20;

    private const uint Magic = 0x544C_434F; // "OCLT"
    private const byte Version = 5;
    private const int CheckedFrom = 8;

    public static bool IsControlFrame(ReadOnlySpan<byte> frame) =>
        frame.Length >= CheckedFrom && BinaryPrimitives.ReadUInt32LittleEndian(frame) == Magic;

    /// <exception cref="InvalidOperationException">The frame would exceed <see cref="MaxBytes"/>.</exception>
    public static byte[] Encode(in FrameHeader header, ControlMessage message)
    {
        (ControlMessage record, ReadOnlyMemory<byte> bulk) = TakeBulk(message);
        ByteBuffer buffer = Begin(Version, header);
        buffer.Block(ControlJson.Write(record));
        buffer.Block(bulk.Span);
        return Seal(buffer);
    }

    public static FrameStatus TryDecode(
        ReadOnlySpan<byte> frame, out FrameHeader header, out ControlMessage? message)
    {
        header = default;
        message = null;
        if (!IsControlFrame(frame)) return FrameStatus.UnknownMagic;
        if (frame.Length > MaxBytes) return FrameStatus.Malformed;
        if (BinaryPrimitives.ReadUInt32LittleEndian(frame[4..]) != Crc32C.Compute(frame[CheckedFrom..]))
            return FrameStatus.BadChecksum;
        var reader = new ByteReader(frame[CheckedFrom..]);
        if (!reader.TryByte(out byte version)) return FrameStatus.Truncated;
        if (version != Version && !OldControlFrame.IsOld(version)) return FrameStatus.UnknownVersion;
        if (!reader.TryGuid(out Guid cluster) || !reader.TryGuid(out Guid from) || !reader.TryGuid(out Guid to))
            return FrameStatus.Truncated;
        header = new FrameHeader(new ClusterId(cluster), new StoreId(from), new StoreId(to));
        FrameStatus status = version == Version
            ? TryRead(ref reader, out ControlMessage? read)
            : OldControlFrame.TryRead(ref reader, version, out read);
        if (status != FrameStatus.Ok) return status;
        if (!reader.IsAtEnd || !read!.IsValid()) return FrameStatus.Malformed;
        message = read;
        return FrameStatus.Ok;
    }

    public static ByteBuffer Begin(byte version, in FrameHeader header)
    {
        var buffer = new ByteBuffer();
        buffer.UInt32(Magic);
        buffer.UInt32(0);
        buffer.Byte(version);
        buffer.Guid(header.Cluster.Value);
        buffer.Guid(header.From.Value);
        buffer.Guid(header.To.Value);
        return buffer;
    }

    /// <inheritdoc cref="Encode"/>
    public static byte[] Seal(ByteBuffer buffer)
    {
        if (buffer.Length > MaxBytes)
            throw new InvalidOperationException(
                $"The control frame has {buffer.Length} bytes; at most {MaxBytes} are allowed.");
        buffer.PatchUInt32(4, Crc32C.Compute(buffer.Written[CheckedFrom..]));
        return buffer.ToArray();
    }

    private static FrameStatus TryRead(ref ByteReader reader, out ControlMessage? message)
    {
        message = null;
        if (!reader.TryBlock(out ReadOnlySpan<byte> json) || !reader.TryBlock(out ReadOnlySpan<byte> bulk))
            return FrameStatus.Truncated;
        if (ControlJson.Read(json) is { } record) message = AddBulk(record, bulk);
        return message is null ? FrameStatus.Malformed : FrameStatus.Ok;
    }

    private static (ControlMessage Record, ReadOnlyMemory<byte> Bulk) TakeBulk(ControlMessage message) => message switch
    {
        MergePart part => (part with { Chunk = part.Chunk with { Data = default } }, part.Chunk.Data),
        MergeChanges changes => (changes with { Content = default }, changes.Content),
        RecoveryMessage recovery => (recovery with { Body = default }, recovery.Body),
        _ => (message, default),
    };

    private static ControlMessage? AddBulk(ControlMessage record, ReadOnlySpan<byte> bulk) => record switch
    {
        MergePart part => part with { Chunk = part.Chunk with { Data = bulk.ToArray() } },
        MergeChanges changes => changes with { Content = bulk.ToArray() },
        RecoveryMessage recovery => recovery with { Body = bulk.ToArray() },
        _ => record,
    };
}
