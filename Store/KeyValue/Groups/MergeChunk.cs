namespace Orleans.Raft.KeyValue;

/// <summary>A chunk of the content that the source of a merge sends to the target.</summary>
/// <param name="Source">The source's id, range and range version, without its members.</param>
/// <param name="OffsetBytes">The chunk's offset in the content.</param>
/// <param name="TotalBytes">The length of the whole content.</param>
/// <param name="Checksum">The CRC-32C of the whole content.</param>
/// <param name="Data">Not empty, at most <see cref="MaxDataBytes"/>. Never changed.</param>
internal sealed record MergeChunk(MergeId Merge, GroupDescriptor Source, long OffsetBytes, long TotalBytes,
    uint Checksum, ReadOnlyMemory<byte> Data)
{
    /// <summary>The size limit of the whole content. A larger group cannot be the source of a merge.</summary>
    internal const int MaxTotalBytes = 8 << 20;

    /// <summary>The size limit of a chunk. Each chunk becomes one entry in the target's log.</summary>
    internal const int MaxDataBytes = 512 << 10;
}
