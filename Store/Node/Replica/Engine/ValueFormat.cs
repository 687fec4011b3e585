using System.Buffers;
using System.Buffers.Binary;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// A file of large values, version 1. Numbers are little-endian, and each field name is followed by its size in bytes.
/// <code>
/// file   = "ORVALUE", version 1, record*
/// record = checksum 4, length of the record 4, family 1, is compressed 1, row version 8, key length 4, key, value
/// </code>
/// </summary>
/// <remarks>
/// The checksum is the CRC-32C of the rest of its record. A compressed value is one block of LZ4. A record with the
/// family 255 only fills a page.
/// </remarks>
internal static class ValueFormat
{
    /// <summary>The length of a record without its key and value.</summary>
    public const int HeadBytes = 22;

    private const byte Version = 1;
    private const byte Padding = 255;
    private const int LengthAt = 4, FamilyAt = 8, CompressionAt = 9, VersionAt = 10, KeyLengthAt = 18;

    /// <summary>No key and value come near this, so a longer record is damage.</summary>
    private const int MaxRecordBytes = 256 << 20;

    public static ReadOnlySpan<byte> FileHeader => "ORVALUE\u0001"u8;

    public static void CheckFileHeader(ReadOnlySpan<byte> header)
    {
        if (header.SequenceEqual(FileHeader)) return;
        if (header[..^1].SequenceEqual(FileHeader[..^1]) && header[^1] > Version)
            throw new UnsupportedFileVersionException(DiskEngine.Folder, header[^1], Version);
        throw EngineDamage.Found("a file of values has no header");
    }

    /// <summary>Completes a record whose value is already in its place, after the head and the key.</summary>
    public static void Seal(
        Span<byte> record, ColumnFamily family, ReadOnlySpan<byte> key, ulong version, bool isCompressed)
    {
        BinaryPrimitives.WriteInt32LittleEndian(record[LengthAt..], record.Length);
        record[FamilyAt] = (byte)family;
        record[CompressionAt] = isCompressed ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt64LittleEndian(record[VersionAt..], version);
        BinaryPrimitives.WriteInt32LittleEndian(record[KeyLengthAt..], key.Length);
        key.CopyTo(record[HeadBytes..]);
        BinaryPrimitives.WriteUInt32LittleEndian(record, Crc32C.Compute(record[LengthAt..]));
    }

    /// <summary>Makes a record that holds nothing.</summary>
    public static void Pad(Span<byte> record)
    {
        record.Clear();
        Seal(record, (ColumnFamily)Padding, key: [], version: 0, isCompressed: false);
    }

    /// <summary>Reads a record's length from its head, which is not checked yet.</summary>
    /// <param name="bytesLeft">How many bytes the file has from this record on.</param>
    public static int LengthOf(ReadOnlySpan<byte> head, long bytesLeft)
    {
        int length = head.Length < HeadBytes ? 0 : BinaryPrimitives.ReadInt32LittleEndian(head[LengthAt..]);
        if (length < HeadBytes || length > Math.Min(bytesLeft, MaxRecordBytes))
            throw EngineDamage.Found("a record of a large value has an impossible length");
        return length;
    }

    /// <summary>Checks a record, and takes it apart.</summary>
    public static ValueRecord Read(ReadOnlySpan<byte> record)
    {
        if (LengthOf(record, record.Length) != record.Length
            || BinaryPrimitives.ReadUInt32LittleEndian(record) != Crc32C.Compute(record[LengthAt..]))
            throw EngineDamage.Found("a large value has the wrong checksum");
        uint keyLength = BinaryPrimitives.ReadUInt32LittleEndian(record[KeyLengthAt..]);
        bool hasFamily = record[FamilyAt] is < IRows.Families or Padding;
        if (!hasFamily || record[CompressionAt] > 1 || keyLength > record.Length - HeadBytes)
            throw EngineDamage.Found("a record of a large value is malformed");
        return new ValueRecord
        {
            Family = record[FamilyAt] == Padding ? null : (ColumnFamily)record[FamilyAt],
            Version = BinaryPrimitives.ReadUInt64LittleEndian(record[VersionAt..]),
            IsCompressed = record[CompressionAt] == 1,
            Key = record.Slice(HeadBytes, (int)keyLength),
            Value = record[(HeadBytes + (int)keyLength)..],
        };
    }

    /// <summary>Reads the value that a row points to, and appends it to a buffer.</summary>
    public static void ReadValue(
        IValueFiles files, ColumnFamily family, ReadOnlySpan<byte> key, in StoredRow row, ByteBuffer value)
    {
        ValuePointer pointer = row.Pointer!.Value;
        byte[] rented = ArrayPool<byte>.Shared.Rent(pointer.RecordBytes + row.ValueBytes);
        try
        {
            Span<byte> bytes = rented.AsSpan(0, pointer.RecordBytes);
            files.Read(pointer.File, pointer.Offset, bytes);
            ValueRecord record = Read(bytes);
            Span<byte> expanded = rented.AsSpan(pointer.RecordBytes, row.ValueBytes);
            bool isOfRow = record.Family == family && record.Version == row.Header.Version
                && record.Key.SequenceEqual(key);
            bool isWhole = record.IsCompressed
                ? files.TryDecompress(record.Value, expanded)
                : record.Value.Length == row.ValueBytes;
            if (!isOfRow || !isWhole) throw EngineDamage.Found("a large value does not fit the row that points to it");
            value.Bytes(record.IsCompressed ? expanded : record.Value);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(rented);
        }
    }
}

/// <summary>The parts of a record in a file of large values.</summary>
internal readonly ref struct ValueRecord
{
    /// <summary>Null for a record that only fills a page.</summary>
    public ColumnFamily? Family { get; init; }

    public ulong Version { get; init; }

    public bool IsCompressed { get; init; }

    public ReadOnlySpan<byte> Key { get; init; }

    public ReadOnlySpan<byte> Value { get; init; }
}
