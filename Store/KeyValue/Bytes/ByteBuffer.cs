using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <summary>A growing, reusable run of bytes. Integers are little-endian or, where small ones are common, LEB128
/// (varint).</summary>
/// <param name="capacity">The initial capacity in bytes.</param>
internal sealed class ByteBuffer(int capacity = 256)
{
    /// <summary><see cref="Clear"/> releases a buffer that is larger than this.</summary>
    private const int KeptBytes = 8 << 20;
    private const int ScratchBytes = 256 << 10;

    [ThreadStatic]
    private static ByteBuffer? t_scratch;

    private byte[] _bytes = GC.AllocateUninitializedArray<byte>(capacity);

    public int Length { get; private set; }

    public ReadOnlyMemory<byte> WrittenMemory => _bytes.AsMemory(0, Length);

    public ReadOnlySpan<byte> Written => _bytes.AsSpan(0, Length);

    public void Clear()
    {
        if (_bytes.Length > KeptBytes) _bytes = new byte[256];
        Length = 0;
    }

    public void Truncate(int length) => Length = length;

    /// <summary>Returns an empty scratch buffer, which is valid until this thread calls the method again.</summary>
    public static ByteBuffer Scratch(int expectedBytes)
    {
        if (expectedBytes > ScratchBytes) return new ByteBuffer(expectedBytes);
        ByteBuffer buffer = t_scratch ??= new ByteBuffer(4096);
        buffer.Clear();
        return buffer;
    }

    public byte[] ToArray() => Written.ToArray();

    /// <summary>Ends this buffer's use. A full buffer hands over its own array, and any other a copy.</summary>
    public byte[] Finish()
    {
        byte[] bytes = Length == _bytes.Length ? _bytes : ToArray();
        (_bytes, Length) = ([], 0);
        return bytes;
    }

    public void Byte(byte value) => Grow(1)[0] = value;

    public void UInt32(uint value) => BinaryPrimitives.WriteUInt32LittleEndian(Grow(4), value);

    public void UInt64(ulong value) => BinaryPrimitives.WriteUInt64LittleEndian(Grow(8), value);

    public void Varint(ulong value)
    {
        Span<byte> target = Space(10);
        int length = 0;
        for (; value >= 0x80; value >>= 7) target[length++] = (byte)(value | 0x80);
        target[length++] = (byte)value;
        Length += length;
    }

    public void Bytes(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Grow(bytes.Length));

    /// <summary>A varint length, then the bytes.</summary>
    public void Block(ReadOnlySpan<byte> bytes)
    {
        Varint((ulong)bytes.Length);
        Bytes(bytes);
    }

    public void PatchUInt32(int at, uint value) =>
        BinaryPrimitives.WriteUInt32LittleEndian(_bytes.AsSpan(at, 4), value);

    public void PatchByte(int at, byte value) => _bytes[at] = value;

    /// <summary>How many bytes a number takes as a varint.</summary>
    public static int VarintLength(ulong value)
    {
        int length = 1;
        for (; value >= 0x80; value >>= 7) length++;
        return length;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Span<byte> Grow(int count)
    {
        Span<byte> space = Space(count);
        Length += count;
        return space;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Span<byte> Space(int count)
    {
        if (count > _bytes.Length - Length) Enlarge(checked(Length + count));
        return _bytes.AsSpan(Length, count);
    }

    private void Enlarge(int neededBytes) => Array.Resize(ref _bytes, (int)Math.Min(Array.MaxLength, Math.Max(neededBytes, 2L * _bytes.Length)));
}
