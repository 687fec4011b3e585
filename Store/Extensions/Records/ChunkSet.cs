namespace Orleans.Raft.Extensions;

/// <summary>The rows that hold one large value. Each write has its own set, so a chunk never changes.</summary>
internal sealed record ChunkSet(Guid Id, int ValueBytes, int ChunkBytes)
{
    public const string ChunkPrefix = ProviderKeys.Root + "chunks/";
    public const string MarkerPrefix = ProviderKeys.Root + "uploads/";

    public int Count => ((ValueBytes - 1) / ChunkBytes) + 1;

    /// <summary>
    /// The key of the upload's lease, a row with a time to live. Chunks are written and published only while the lease
    /// exists.
    /// </summary>
    public byte[] LeaseKey => ProviderKeys.Encode($"{ChunkPrefix}{Id:N}/lease");

    /// <summary>
    /// The key of the marker, a row that tells the periodic sweep to check whether a record uses these chunks.
    /// </summary>
    public byte[] MarkerKey => ProviderKeys.Encode($"{MarkerPrefix}{Id:N}");

    public static ChunkSet Read(BinaryReader reader)
    {
        var chunks = new ChunkSet(reader.ReadGuid(), reader.ReadInt32(), reader.ReadInt32());
        return chunks is { ValueBytes: > 0, ChunkBytes: > 0 }
            ? chunks
            : throw new FormatException("The value size and chunk size of a chunked value must be positive.");
    }

    public void Write(BinaryWriter writer)
    {
        writer.WriteGuid(Id);
        writer.Write(ValueBytes);
        writer.Write(ChunkBytes);
    }

    public byte[] KeyOf(int chunk) => ProviderKeys.Encode($"{ChunkPrefix}{Id:N}/{chunk:d4}");

    /// <summary>Where a chunk lies in the value.</summary>
    public Range RangeOf(int chunk) => (chunk * ChunkBytes)..(int)Math.Min(ValueBytes, (chunk + 1L) * ChunkBytes);
}
