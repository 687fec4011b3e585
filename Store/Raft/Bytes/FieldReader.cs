using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;

namespace Orleans.Raft.Core;

/// <summary>Reads one item of a list.</summary>
internal delegate T ItemReader<out T>(ref FieldReader reader);

/// <summary>
/// Reads the fields of a message without throwing. After an invalid value or a read past the end, <see cref="IsSound"/>
/// stays false and reads return zeros. So a caller reads all fields, and checks once before it uses them.
/// </summary>
internal ref struct FieldReader(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _rest = bytes;

    public bool IsSound { get; private set; } = true;

    /// <summary>Whether all fields were valid, and no bytes follow them.</summary>
    public readonly bool IsComplete => IsSound && _rest.IsEmpty;

    public readonly int Remaining => _rest.Length;

    public byte ReadByte()
    {
        ReadOnlySpan<byte> span = ReadSpan(1);
        return span.IsEmpty ? (byte)0 : span[0];
    }

    public byte ReadByte(byte max) => (byte)AtMost(ReadByte(), max);

    public bool ReadBool() => ReadByte(max: 1) == 1;

    public uint ReadUInt32()
    {
        ReadOnlySpan<byte> span = ReadSpan(4);
        return span.IsEmpty ? 0 : BinaryPrimitives.ReadUInt32LittleEndian(span);
    }

    public ulong ReadUInt64()
    {
        ReadOnlySpan<byte> span = ReadSpan(8);
        return span.IsEmpty ? 0 : BinaryPrimitives.ReadUInt64LittleEndian(span);
    }

    public ulong ReadVarint()
    {
        ulong value = 0;
        for (int i = 0; i < 10 && i < _rest.Length; i++)
        {
            byte part = _rest[i];
            // Refuse a number that is too large or has needless bytes, so that each number has only one encoding.
            if ((i == 9 && part > 1) || (i > 0 && part == 0)) break;
            value |= (ulong)(part & 0x7F) << (7 * i);
            if (part < 0x80)
            {
                _rest = _rest[(i + 1)..];
                return value;
            }
        }

        Fail();
        return 0;
    }

    /// <summary>Reads a varint from 0 to <paramref name="max"/>.</summary>
    public long ReadLong(long max = long.MaxValue) => (long)AtMost(ReadVarint(), (ulong)max);

    /// <inheritdoc cref="ReadLong"/>
    public int ReadInt(int max = int.MaxValue) => (int)ReadLong(max);

    /// <summary>
    /// Refuses a count of more items than the remaining bytes can hold, so that the caller can allocate for it.
    /// </summary>
    public int ReadCount(int itemBytesMin = 1) => (int)AtMost(ReadVarint(), (ulong)(_rest.Length / itemBytesMin));

    /// <summary>Reads a count, and then the items. It stops at the first invalid item.</summary>
    public T[] ReadList<T>(ItemReader<T> read, int itemBytesMin = 1)
    {
        var items = new T[ReadCount(itemBytesMin)];
        for (int i = 0; i < items.Length && IsSound; i++) items[i] = read(ref this);
        return IsSound ? items : [];
    }

    public long ReadSigned()
    {
        ulong value = ReadVarint();
        return (long)(value >> 1) ^ -(long)(value & 1);
    }

    public GroupId ReadGroup() => new((uint)ReadLong(uint.MaxValue));

    public Term ReadTerm() => new(ReadVarint());

    public LogIndex ReadIndex() => new(ReadVarint());

    public EntryId ReadEntryId()
    {
        Term term = ReadTerm();
        return new EntryId(term, ReadIndex());
    }

    /// <summary>Reads length-prefixed bytes without copying them.</summary>
    public ReadOnlySpan<byte> ReadBytes() => ReadSpan((int)AtMost(ReadVarint(), (ulong)_rest.Length));

    /// <summary>Reads length-prefixed UTF-8. Invalid bytes are refused, not replaced.</summary>
    public string ReadText()
    {
        ReadOnlySpan<byte> text = ReadBytes();
        Require(Utf8.IsValid(text));
        return IsSound ? Encoding.UTF8.GetString(text) : "";
    }

    public ReadOnlySpan<byte> ReadSpan(int length)
    {
        if (length > _rest.Length)
        {
            Fail();
            return default;
        }

        ReadOnlySpan<byte> span = _rest[..length];
        _rest = _rest[length..];
        return span;
    }

    /// <summary>Refuses the message unless the condition holds.</summary>
    public void Require(bool condition)
    {
        if (!condition) Fail();
    }

    public void Fail()
    {
        IsSound = false;
        _rest = default;
    }

    private ulong AtMost(ulong value, ulong max)
    {
        if (value <= max) return value;
        Fail();
        return 0;
    }
}
