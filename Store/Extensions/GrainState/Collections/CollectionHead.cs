using System.Buffers.Binary;

namespace Orleans.Raft.Extensions;

/// <summary>The small row that every change of a collection requires and replaces. An empty collection has none.
/// </summary>
/// <param name="Stamp">Is random, so that no two commits leave the same row.</param>
/// <param name="Ceiling">The highest <see cref="StartOf"/> of a key that the generation has had.</param>
internal sealed record CollectionHead(Generation Generation, long Count, long Stamp, UInt128 Ceiling)
{
    public static CollectionHead Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row)
    {
        CollectionHead head = RowFormat.Read(key, row, reader => new CollectionHead(
            new Generation(reader.ReadUInt32(), reader.ReadInt64()), reader.ReadInt64(), reader.ReadInt64(),
            new UInt128(reader.ReadUInt64(), reader.ReadUInt64())));
        return head.Count > 0 ? head : throw RowFormat.Unreadable(key);
    }

    /// <summary>The first 16 bytes of an encoded key. A lower key never has a higher start.</summary>
    public static UInt128 StartOf(ReadOnlySpan<byte> key)
    {
        Span<byte> start = stackalloc byte[16];
        start.Clear();
        key[..Math.Min(key.Length, start.Length)].CopyTo(start);
        return BinaryPrimitives.ReadUInt128BigEndian(start);
    }

    /// <summary>False for a key that is higher than all that were stored, as an appended one is.</summary>
    public bool MayHave(ReadOnlySpan<byte> key) => StartOf(key) <= Ceiling;

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.Write(Generation.Second);
        writer.Write(Generation.Random);
        writer.Write(Count);
        writer.Write(Stamp);
        writer.Write((ulong)(Ceiling >> 64));
        writer.Write((ulong)Ceiling);
    });
}
