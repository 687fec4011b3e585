using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <summary>A row as a backup holds it. Backups order rows by key, and then by column family.</summary>
/// <param name="Version">0 says that the row was deleted.</param>
/// <param name="TimeToLiveMilliseconds">The time that the row has left; 0 if it has no deadline.</param>
internal readonly record struct BackupRow(
    ColumnFamily Family, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Version,
    long TimeToLiveMilliseconds)
{
    public bool IsDeletion => Version == 0;

    /// <summary>An upper bound for the encoded size.</summary>
    internal int MostBytes => Key.Length + Value.Length + 32;

    /// <summary>Negative if this row comes before the other, 0 if both have the same key and family.</summary>
    public int CompareKeys(in BackupRow other) =>
        Key.Span.SequenceCompareTo(other.Key.Span) is var order and not 0 ? order : (int)Family - (int)other.Family;

    /// <summary>
    /// Reads the first row and advances the buffer past it. The row's key and value point into the buffer.
    /// </summary>
    /// <exception cref="InvalidDataException">The bytes do not begin with a row.</exception>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A new silo runs this for every row, before tiered JIT would optimise it.
    public static BackupRow Take(ref ReadOnlyMemory<byte> rows)
    {
        var reader = new ByteReader(rows.Span);
        if (!EncodedRow.TryRead(ref reader, out EncodedRow row)) throw Malformed(rows.Length);
        int end = rows.Length - reader.Rest.Length, value = end - row.Value.Length;
        var taken = new BackupRow(row.Family, rows[(value - row.Key.Length)..value], rows[value..end],
            row.Version, row.TimeToLiveMilliseconds);
        rows = rows[end..];
        return taken;

        static InvalidDataException Malformed(int bytesLeft) =>
            new($"a row of the backup is malformed, {bytesLeft} bytes before the end of its block");
    }

    /// <remarks>Invariant: this layout never changes, because logs and backup files hold it.</remarks>
    internal void Write(ByteBuffer buffer)
    {
        buffer.Byte((byte)Family);
        buffer.Varint((ulong)Version);
        buffer.Varint((ulong)TimeToLiveMilliseconds);
        buffer.Varint((ulong)Key.Length);
        buffer.Varint((ulong)Value.Length);
        buffer.Bytes(Key.Span);
        buffer.Bytes(Value.Span);
    }
}

/// <summary>Encodes rows for <see cref="BackupRow.Take"/>. Reusable.</summary>
internal sealed class BackupRowWriter
{
    private readonly ByteBuffer _buffer = new();

    public ReadOnlyMemory<byte> Written => _buffer.WrittenMemory;

    public void Add(in BackupRow row) => row.Write(_buffer);

    public void Reset() => _buffer.Clear();
}

/// <summary>A view of an encoded <see cref="BackupRow"/> that does not copy its bytes.</summary>
internal ref struct EncodedRow
{
    public ColumnFamily Family;
    public long Version;
    public long TimeToLiveMilliseconds;
    public ReadOnlySpan<byte> Key;
    public ReadOnlySpan<byte> Value;

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // Tiered JIT would optimise this too late for a restore.
    public static bool TryRead(scoped ref ByteReader reader, out EncodedRow row)
    {
        row = default;
        if (!reader.TryByte(out byte family) || family > (byte)ColumnFamily.Write) return false;
        row.Family = (ColumnFamily)family;
        return reader.TryPositive(out row.Version) && reader.TryPositive(out row.TimeToLiveMilliseconds)
            && row.TimeToLiveMilliseconds <= FoundVersion.MaxMilliseconds
            && reader.TryVarint(out ulong keyBytes) && reader.TryVarint(out ulong valueBytes) && keyBytes > 0
            && reader.TryBytes(keyBytes, out row.Key) && reader.TryBytes(valueBytes, out row.Value);
    }
}
