using System.Buffers.Binary;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// The engine's keys and values, version 1. Each stored state has a <see cref="RowSpace"/> of its own. Numbers in keys
/// are big-endian, and each field name is followed by its size in bytes.
/// <code>
/// 0, space 8                                   -> version 1, group 4, replica 8
/// 1, space 8, family, key                      -> version varint, deadline varint, value
/// 1, space 8, 3 + family, deadline 8, key      -> nothing
/// 1, space 8, 6                                -> the header of the last checkpoint
/// 1, space 8, 7 + family, key                  -> version varint, deadline varint, the value's length varint
/// </code>
/// </summary>
/// <remarks>
/// The last kind is the summary of a row with a large value, which saves a write from reading that value. Invariant: a
/// summary describes the row with its key. A large row has no summary if it was stored below
/// <see cref="FeatureLevel.RowSummaries"/>.
/// </remarks>
internal static class EngineFormat
{
    public const byte Version = 1;

    /// <summary>The length of a row's key without the application's key.</summary>
    public const int PrefixBytes = 10;

    private const byte Catalog = 0;
    private const byte Spaces = 1;
    private const byte HeaderPart = 2 * IRows.Families;
    private const byte SummariesPart = HeaderPart + 1;

    public static byte[] CatalogStart => [Catalog];

    public static byte[] CatalogEnd => [Spaces];

    public static byte[] CatalogKey(ulong space) => Prefix(space, 0, Catalog)[..^1];

    public static byte[] HeaderKey(ulong space) => Prefix(space, HeaderPart);

    public static byte[] SpaceStart(ulong space) => Prefix(space, 0);

    public static byte[] SpaceEnd(ulong space) => Prefix(space, SummariesPart + IRows.Families);

    /// <summary>The summaries of all families reach from here to <see cref="SpaceEnd"/>.</summary>
    public static byte[] SummariesStart(ulong space) => Prefix(space, SummariesPart);

    /// <param name="key">Empty for the start of the family.</param>
    public static byte[] RowKey(ulong space, ColumnFamily family, ReadOnlySpan<byte> key) =>
        [.. Prefix(space, (int)family), .. key];

    public static byte[] RowsEnd(ulong space, ColumnFamily family) => Prefix(space, (int)family + 1);

    /// <summary>Like the other overload, in a buffer that is reused.</summary>
    public static ReadOnlySpan<byte> RowKey(ByteBuffer buffer, ulong space, ColumnFamily family, ReadOnlySpan<byte> key)
    {
        Begin(buffer, space, (int)family);
        buffer.Bytes(key);
        return buffer.Written;
    }

    public static ReadOnlySpan<byte> SummaryKey(
        ByteBuffer buffer, ulong space, ColumnFamily family, ReadOnlySpan<byte> key)
    {
        Begin(buffer, space, SummariesPart + (int)family);
        buffer.Bytes(key);
        return buffer.Written;
    }

    /// <summary>Turns a <see cref="RowKey(ulong, ColumnFamily, ReadOnlySpan{byte})"/>, or the
    /// <see cref="RowsEnd"/>, into the same place among the summaries.</summary>
    public static byte[] AmongSummaries(byte[] rowKey)
    {
        byte[] summaryKey = [.. rowKey];
        summaryKey[PrefixBytes - 1] += SummariesPart;
        return summaryKey;
    }

    public static ReadOnlySpan<byte> DeadlineKey(
        ByteBuffer buffer, ulong space, ColumnFamily family, long deadline, ReadOnlySpan<byte> key)
    {
        Begin(buffer, space, IRows.Families + (int)family);
        buffer.UInt64(BinaryPrimitives.ReverseEndianness((ulong)deadline));
        buffer.Bytes(key);
        return buffer.Written;
    }

    public static byte[] DeadlinesEnd(ulong space, ColumnFamily family) =>
        Prefix(space, IRows.Families + (int)family + 1);

    /// <summary>Returns the row's key in a <see cref="DeadlineKey"/>.</summary>
    public static ReadOnlySpan<byte> ReadDeadlineKey(ReadOnlySpan<byte> stored, out long deadline)
    {
        if (stored.Length <= PrefixBytes + sizeof(long)) throw EngineDamage.Found("a deadline has no key");
        deadline = BinaryPrimitives.ReadInt64BigEndian(stored[PrefixBytes..]);
        return stored[(PrefixBytes + sizeof(long))..];
    }

    /// <summary>Encodes a row's value. The result is never empty, so that an empty one can mean "missing".</summary>
    public static ReadOnlySpan<byte> RowValue(ByteBuffer buffer, RowHeader header, ReadOnlySpan<byte> value)
    {
        buffer.Clear();
        buffer.Varint(header.Version);
        buffer.Varint((ulong)header.DeadlineMilliseconds);
        buffer.Bytes(value);
        return buffer.Written;
    }

    /// <summary>Returns the application's value in a <see cref="RowValue"/>.</summary>
    public static ReadOnlySpan<byte> ReadRowValue(ReadOnlySpan<byte> stored, out RowHeader header)
    {
        var reader = new ByteReader(stored);
        if (!reader.TryPositive(out long version) || !reader.TryPositive(out long deadline))
            throw EngineDamage.Found("a row has no version");
        header = new RowHeader((ulong)version, deadline);
        return reader.Rest;
    }

    /// <summary>Returns the summary of a <see cref="RowValue"/>.</summary>
    public static RowSummary SummaryOf(ReadOnlySpan<byte> stored)
    {
        int valueBytes = ReadRowValue(stored, out RowHeader header).Length;
        return new RowSummary(header, valueBytes);
    }

    public static ReadOnlySpan<byte> SummaryValue(ByteBuffer buffer, RowSummary summary)
    {
        RowValue(buffer, summary.Header, []);
        buffer.Varint((ulong)summary.ValueBytes);
        return buffer.Written;
    }

    public static RowSummary ReadSummaryValue(ReadOnlySpan<byte> stored)
    {
        var reader = new ByteReader(ReadRowValue(stored, out RowHeader header));
        if (!reader.TryVarint(out ulong valueBytes) || valueBytes > int.MaxValue || !reader.IsAtEnd)
            throw EngineDamage.Found("the summary of a row is malformed");
        return new RowSummary(header, (int)valueBytes);
    }

    public static byte[] CatalogValue(GroupId group, ReplicaId replica)
    {
        var buffer = new ByteBuffer(16);
        buffer.Byte(Version);
        buffer.UInt32(group.Value);
        buffer.UInt64(replica.Value);
        return buffer.ToArray();
    }

    public static RowSpace ReadCatalogEntry(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        if (reader.TryByte(out byte version) && version > Version)
            throw new UnsupportedFileVersionException(DiskEngine.Folder, version, Version);
        if (key.Length != PrefixBytes - 1 || version != Version || !reader.TryUInt32(out uint group)
            || !reader.TryUInt64(out ulong replica) || !reader.IsAtEnd)
            throw EngineDamage.Found("the list of replicas is malformed");
        return new RowSpace(BinaryPrimitives.ReadUInt64BigEndian(key[1..]), new GroupId(group), new ReplicaId(replica));
    }

    private static void Begin(ByteBuffer buffer, ulong space, int part)
    {
        buffer.Clear();
        buffer.Byte(Spaces);
        buffer.UInt64(BinaryPrimitives.ReverseEndianness(space));
        buffer.Byte((byte)part);
    }

    private static byte[] Prefix(ulong space, int part, byte area = Spaces)
    {
        byte[] prefix = new byte[PrefixBytes];
        prefix[0] = area;
        BinaryPrimitives.WriteUInt64BigEndian(prefix.AsSpan(1), space);
        prefix[^1] = (byte)part;
        return prefix;
    }
}
