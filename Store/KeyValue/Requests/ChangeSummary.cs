using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>What a group knows of its changes between an earlier image and a later one.</summary>
/// <param name="KeyValueBytes">The size of the later image.</param>
/// <param name="PassedMilliseconds">The group's time between the two; null if it does not know the changes.</param>
/// <param name="Keys">How many single keys have changed, or <see cref="Many"/>.</param>
/// <param name="Ranges">The ranges in which any row may have changed, in key order.</param>
internal sealed record ChangeSummary(long KeyValueBytes, long? PassedMilliseconds, long Keys, KeyRange[] Ranges)
{
    /// <summary>Stands for a number of keys that only reading them shows.</summary>
    public const long Many = int.MaxValue;

    /// <exception cref="InvalidDataException">The bytes are malformed.</exception>
    public static ChangeSummary Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        long size = reader.ReadLong(), passed = reader.ReadLong(), keys = reader.ReadLong();
        List<KeyRange> ranges = [];
        while (reader.Remaining > 0) ranges.Add(reader.ReadRange());
        return reader.IsSound
            ? new ChangeSummary(size, passed == 0 ? null : passed - 1, keys, [.. ranges])
            : throw new InvalidDataException("A group's description of its changes is malformed.");
    }

    public byte[] Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Varint((ulong)KeyValueBytes);
        buffer.Varint((ulong)(PassedMilliseconds + 1 ?? 0));
        buffer.Varint((ulong)Keys);
        foreach (KeyRange range in Ranges)
        {
            buffer.Block(range.Start.Span);
            buffer.Block(range.End.Span);
        }
        return buffer.ToArray();
    }
}
