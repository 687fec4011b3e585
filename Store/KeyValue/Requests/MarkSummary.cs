using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Describes a group at a <see cref="NoteKind.Mark"/>, and its changes since the image that was shipped last.</summary>
/// <param name="Index">The mark's place in the log.</param>
internal sealed record MarkSummary(ImageSummary Image, ChangeSummary Changes, LogIndex Index, long TimeMilliseconds, bool IsSealed)
{
    public GroupDescriptor Descriptor => Image.Descriptor;

    /// <exception cref="InvalidDataException">The bytes are malformed.</exception>
    public static MarkSummary Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        return reader.TryVarint(out ulong index) && reader.TryPositive(out long time) && reader.TryByte(out byte isSealed)
            && isSealed <= 1 && reader.TryBlock(out ReadOnlySpan<byte> image)
            ? new(ImageSummary.Decode(image), ChangeSummary.Decode(reader.Rest), new LogIndex(index), time, isSealed == 1)
            : throw new InvalidDataException("A group's summary of a cut for the continuous backup is malformed.");
    }

    public byte[] Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Varint(Index.Value);
        buffer.Varint((ulong)TimeMilliseconds);
        buffer.Byte(IsSealed ? (byte)1 : (byte)0);
        buffer.Block(Image.Encode());
        buffer.Bytes(Changes.Encode());
        return buffer.ToArray();
    }
}
