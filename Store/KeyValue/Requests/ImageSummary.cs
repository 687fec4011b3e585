namespace Orleans.Raft.KeyValue;

/// <summary>
/// Describes a group's image (its state pinned for a backup). The backup needs this before it reads the rows.
/// </summary>
/// <param name="Prepared">The transactions with a prepared part in the image.</param>
/// <param name="Committed">The transactions with a commit record in the image.</param>
internal sealed record ImageSummary(
    GroupDescriptor Descriptor, long LastVersion, TransactionId[] Prepared, TransactionId[] Committed)
{
    /// <summary>An image is dropped when its backup has not asked to keep it for this long.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

    /// <exception cref="InvalidDataException">The bytes are malformed.</exception>
    public static ImageSummary Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        return reader.TryPositive(out long version)
            && TransactionIds.Read(ref reader) is { } prepared && TransactionIds.Read(ref reader) is { } committed
            ? new ImageSummary(GroupDescriptor.Decode(reader.Rest), version, prepared, committed)
            : throw new InvalidDataException("A group's description of its image is malformed.");
    }

    public byte[] Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Varint((ulong)LastVersion);
        TransactionIds.Write(buffer, Prepared);
        TransactionIds.Write(buffer, Committed);
        buffer.Bytes(Descriptor.Encode());
        return buffer.ToArray();
    }
}

/// <summary>Encodes and decodes a list of transaction ids.</summary>
internal static class TransactionIds
{
    public static void Write(ByteBuffer buffer, TransactionId[] ids)
    {
        buffer.Varint((ulong)ids.Length);
        foreach (TransactionId id in ids)
        {
            buffer.Varint(id.Client);
            buffer.Varint(id.Number);
        }
    }

    /// <summary>Null if the bytes are malformed.</summary>
    public static TransactionId[]? Read(scoped ref ByteReader reader)
    {
        if (!reader.TryPositive(out long count)) return null;
        List<TransactionId> ids = [];
        while (ids.Count < count && reader.TryVarint(out ulong client) && reader.TryVarint(out ulong number))
            ids.Add(new TransactionId(client, number));
        return ids.Count == count ? [.. ids] : null;
    }
}
