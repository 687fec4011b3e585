using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Reads what <see cref="ByteBuffer"/> wrote. It never throws: a method returns false if the bytes are missing or
/// malformed.
/// </summary>
internal ref struct ByteReader(ReadOnlySpan<byte> bytes)
{
    public ReadOnlySpan<byte> Rest { get; private set; } = bytes;

    public readonly bool IsAtEnd => Rest.IsEmpty;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryByte(out byte value)
    {
        value = 0;
        if (Rest.IsEmpty) return false;
        value = Rest[0];
        Rest = Rest[1..];
        return true;
    }

    public bool TryUInt32(out uint value)
    {
        if (!BinaryPrimitives.TryReadUInt32LittleEndian(Rest, out value)) return false;
        Rest = Rest[4..];
        return true;
    }

    public bool TryUInt64(out ulong value)
    {
        if (!BinaryPrimitives.TryReadUInt64LittleEndian(Rest, out value)) return false;
        Rest = Rest[8..];
        return true;
    }

    /// <summary>Reads a varint. Overlong encodings are rejected, so each number has exactly one encoding.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryVarint(out ulong value)
    {
        if (!Rest.IsEmpty && Rest[0] < 0x80)
        {
            value = Rest[0];
            Rest = Rest[1..];
            return true;
        }
        return TryLongVarint(out value);
    }

    /// <summary>A varint that fits a positive 63-bit number.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryPositive(out long value)
    {
        bool read = TryVarint(out ulong number) && number <= long.MaxValue;
        value = read ? (long)number : 0;
        return read;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryBytes(ulong count, out ReadOnlySpan<byte> bytes)
    {
        bytes = default;
        if (count > (ulong)Rest.Length) return false;
        bytes = Rest[..(int)count];
        Rest = Rest[(int)count..];
        return true;
    }

    /// <summary>A varint length, then the bytes.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryBlock(out ReadOnlySpan<byte> bytes)
    {
        bytes = default;
        return TryVarint(out ulong length) && TryBytes(length, out bytes);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // See EncodedRow.TryRead.
    private bool TryLongVarint(out ulong value)
    {
        ReadOnlySpan<byte> rest = Rest;
        ulong number = value = 0;
        for (int i = 0; i < 10 && i < rest.Length; i++)
        {
            byte part = rest[i];
            if (i == 9 && part > 1) return false;
            number |= (ulong)(part & 0x7F) << (7 * i);
            if (part >= 0x80) continue;
            if (part == 0 && i > 0) return false;
            Rest = rest[(i + 1)..];
            value = number;
            return true;
        }
        return false;
    }
}
