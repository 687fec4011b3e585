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
///                                              or version + 2^63 varint, deadline varint, pointer
/// 1, space 8, 3 + family, deadline 8, key      -> nothing
/// 1, space 8, 6                                -> the header of the last checkpoint
/// 1, space 8, 6, 0                             -> the space's <see cref="ValueTable"/>, if it has value files
/// </code>
/// </summary>
/// <remarks>
/// A pointer is four varints: the length of the value, and the file, offset and length of its record
/// (<see cref="ValueFormat"/>). Only a state at <see cref="FeatureLevel.ValueFiles"/> or above has pointers.
/// </remarks>
internal static class EngineFormat
{
    public const byte Version = 1;

    /// <summary>The length of a row's key without the application's key.</summary>
    public const int PrefixBytes = 10;

    private const byte Catalog = 0;
    private const byte Spaces = 1;
    private const byte HeaderPart = 2 * IRows.Families;
    private const ulong PointerMark = 1UL << 63;

    public static byte[] CatalogStart => [Catalog];

    public static byte[] CatalogEnd => [Spaces];

    public static byte[] CatalogKey(ulong space) => Prefix(space, 0, Catalog)[..^1];

    public static byte[] HeaderKey(ulong space) => Prefix(space, HeaderPart);

    public static byte[] ValueTableKey(ulong space) => [.. HeaderKey(space), 0];

    public static byte[] SpaceStart(ulong space) => Prefix(space, 0);

    public static byte[] SpaceEnd(ulong space) => Prefix(space, HeaderPart + 1);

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

    /// <summary>Encodes a row whose value lies in a value file.</summary>
    public static ReadOnlySpan<byte> PointerValue(ByteBuffer buffer, StoredRow row)
    {
        ValuePointer pointer = row.Pointer!.Value;
        RowValue(buffer, row.Header with { Version = row.Header.Version | PointerMark }, []);
        buffer.Varint((ulong)row.ValueBytes);
        buffer.Varint(pointer.File);
        buffer.Varint((ulong)pointer.Offset);
        buffer.Varint((ulong)pointer.RecordBytes);
        return buffer.Written;
    }

    /// <summary>Whether stored bytes are a <see cref="PointerValue"/>. Only its first varint takes ten bytes.</summary>
    public static bool IsPointer(ReadOnlySpan<byte> stored) =>
        stored.Length > 9 && stored[..9].IndexOfAnyInRange((byte)0, (byte)0x7F) < 0;

    /// <summary>Reads a <see cref="RowValue"/> or a <see cref="PointerValue"/>.</summary>
    /// <param name="value">The application's value; empty if the row has a pointer instead.</param>
    public static StoredRow ReadStoredRow(ReadOnlySpan<byte> stored, out ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(stored);
        if (!reader.TryVarint(out ulong version) || !reader.TryPositive(out long deadline))
            throw EngineDamage.Found("a row has no version");
        var header = new RowHeader(version & ~PointerMark, deadline);
        value = version < PointerMark ? reader.Rest : [];
        if (version < PointerMark) return new StoredRow(header, value.Length, Pointer: null);

        if (!reader.TryPositive(out long valueBytes) || !reader.TryVarint(out ulong file)
            || !reader.TryPositive(out long offset) || !reader.TryPositive(out long recordBytes) || !reader.IsAtEnd
            || (ulong)valueBytes + (ulong)recordBytes > int.MaxValue)
            throw EngineDamage.Found("the pointer to a large value is malformed");
        return new StoredRow(header, (int)valueBytes, new ValuePointer(file, offset, (int)recordBytes));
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
