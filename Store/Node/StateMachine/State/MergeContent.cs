using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The content that a frozen source sends to its target. It is a snapshot without the log position and the members, so
/// every replica of the source produces the same bytes.
/// </summary>
internal sealed class MergeContent
{
    /// <summary>A group with more content cannot be the source of a merge.</summary>
    public const int MaxBytes = MergeChunk.MaxTotalBytes;

    /// <summary>The maximum size of a chunk, which is one entry in the target's log.</summary>
    public const int MaxChunkBytes = MergeChunk.MaxDataBytes;

    private MergeContent(MergeId merge, GroupDescriptor source, byte[] bytes)
    {
        Merge = merge;
        Source = source;
        Bytes = bytes;
        Checksum = Crc32C.Compute(bytes);
    }

    public MergeId Merge { get; }

    /// <summary>The source's id, range and range version, without its members.</summary>
    public GroupDescriptor Source { get; }

    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>CRC-32C of <see cref="Bytes"/>.</summary>
    public uint Checksum { get; }

    /// <summary>The chunk that starts at an offset; null if the offset is at or past the end.</summary>
    public MergeChunk? ChunkAt(long offsetBytes, int mostBytes = MaxChunkBytes) =>
        offsetBytes < 0 || offsetBytes >= Bytes.Length
            ? null
            : new MergeChunk(Merge, Source, offsetBytes, Bytes.Length, Checksum,
                Bytes.Slice((int)offsetBytes, (int)Math.Min(mostBytes, Bytes.Length - offsetBytes)));

    /// <summary>Encodes the whole content. May run on any thread.</summary>
    /// <param name="snapshot">The source's state, frozen for <paramref name="merge"/>.</param>
    internal static MergeContent Of(MergeId merge, GroupStateSnapshot snapshot)
    {
        GroupStateSnapshot content = snapshot.ForMerge();
        using var encoder = new GroupStateEncoder(content);
        var written = new ByteBuffer();
        byte[] piece = new byte[64 << 10];
        for (int filled = encoder.Fill(piece); filled > 0; filled = encoder.Fill(piece))
            written.Bytes(piece.AsSpan(0, filled));
        return new MergeContent(merge, content.Descriptor, written.ToArray());
    }
}
