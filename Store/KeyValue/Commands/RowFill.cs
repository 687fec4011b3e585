using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// An <see cref="OperationKind.Fill"/>. Its bytes are the kind, the base version as a varint, blocks for the range's
/// start and end and the backup's name, and then the sum: rows and bytes as varints, and a checksum of 8 bytes.
/// </summary>
/// <param name="Backup">The name by which every node finds the backup.</param>
/// <param name="Sum">Of the backup's rows in the range. A replica that reads other rows does not apply the fill.</param>
internal sealed record RowFill(long BaseVersion, KeyRange Range, string Backup, RowSum Sum)
{
    /// <summary>The fill that an entry holds; null for any other entry.</summary>
    public static RowFill? Of(in LogEntry entry)
    {
        if (entry.Kind != EntryKind.Command) return null;
        var commands = new CommandBatchReader(entry.Payload.Span);
        if (commands.Count != 1 || !commands.MoveNext() || !commands.Session.IsNone) return null;
        return Decode(commands.Operation) is { } fill && !commands.MoveNext() && !commands.IsMalformed ? fill : null;
    }

    /// <summary>Null unless the bytes are a well-formed fill.</summary>
    public static RowFill? Decode(ReadOnlySpan<byte> operation)
    {
        if (operation is not [(byte)OperationKind.Fill, .. var fields]) return null;
        var reader = new ByteReader(fields);
        return Read(ref reader) is { } fill && reader.IsAtEnd ? fill : null;
    }

    /// <summary>Reads the bytes after the kind; null if they are malformed.</summary>
    public static RowFill? Read(ref ByteReader reader) =>
        reader.TryPositive(out long baseVersion) && baseVersion <= Operation.MaxBaseVersion
        && reader.TryBlock(out ReadOnlySpan<byte> start) && reader.TryBlock(out ReadOnlySpan<byte> end)
        && (end.IsEmpty || start.SequenceCompareTo(end) < 0)
        && reader.TryBlock(out ReadOnlySpan<byte> backup) && Utf8.IsValid(backup)
        && reader.TryPositive(out long rows) && reader.TryPositive(out long bytes) && reader.TryUInt64(out ulong checksum)
            ? new RowFill(baseVersion, new KeyRange(start.ToArray(), end.ToArray()), Encoding.UTF8.GetString(backup),
                new RowSum(rows, bytes, checksum))
            : null;

    public byte[] Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Byte((byte)OperationKind.Fill);
        buffer.Varint((ulong)BaseVersion);
        buffer.Block(Range.Start.Span);
        buffer.Block(Range.End.Span);
        buffer.Block(Encoding.UTF8.GetBytes(Backup));
        buffer.Varint((ulong)Sum.Rows);
        buffer.Varint((ulong)Sum.Bytes);
        buffer.UInt64(Sum.Checksum);
        return buffer.ToArray();
    }
}

/// <summary>Identifies a set of a backup's rows. Invariant: the way of summing never changes, because logs hold sums.</summary>
/// <param name="Bytes">Of the keys and values.</param>
internal readonly record struct RowSum(long Rows, long Bytes, ulong Checksum)
{
    public static RowSum operator +(RowSum one, RowSum other) =>
        new(one.Rows + other.Rows, one.Bytes + other.Bytes, unchecked(one.Checksum + other.Checksum));

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A new silo runs this for every row, before tiered JIT would optimise it.
    public static RowSum Of(in BackupRow row)
    {
        const ulong Odd = 0x9E3779B97F4A7C15;
        ulong content = Crc32C.Append(Crc32C.Compute(row.Key.Span), row.Value.Span) | ((ulong)row.Key.Length << 34)
            | ((ulong)row.Family << 32);
        ulong mixed = unchecked(((((content * Odd) ^ (ulong)row.Version) * Odd) ^ (ulong)row.TimeToLiveMilliseconds) * Odd);
        return new RowSum(1, row.Key.Length + row.Value.Length, mixed ^ (mixed >> 32));
    }
}
