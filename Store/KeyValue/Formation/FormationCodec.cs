using System.Text;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Shared parts of the formation encodings. Lengths and counts are limited when read, and invalid bytes cause a
/// <see cref="FormationException"/>.
/// </summary>
internal static class FormationCodec
{
    private const int MaxItems = 100_000;

    /// <summary>The largest block that is written and read. A plan and a record are one block each.</summary>
    public const int MaxBlockBytes = 1 << 20;

    private static readonly UTF8Encoding s_strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static BinaryReader Open(byte[] bytes) => new(new MemoryStream(bytes, writable: false));

    public static Guid ReadGuid(BinaryReader reader) => new(reader.ReadBytes(16));

    public static int ReadCount(BinaryReader reader)
    {
        int count = reader.ReadInt32();
        return count is >= 0 and <= MaxItems
            ? count
            : throw new InvalidDataException($"a count of {count} is out of range");
    }

    /// <summary>Reads a flag; any byte but 0 and 1 is refused.</summary>
    public static bool ReadFlag(BinaryReader reader) => reader.ReadByte() switch
    {
        0 => false,
        1 => true,
        byte other => throw new InvalidDataException($"a flag has the value {other} instead of 0 or 1"),
    };

    public static void WriteBlock(BinaryWriter writer, ReadOnlySpan<byte> block)
    {
        if (block.Length > MaxBlockBytes)
            throw new FormationException($"A block of {block.Length} bytes is too large; at most {MaxBlockBytes} are "
                + "possible.");
        writer.Write(block.Length);
        writer.Write(block);
    }

    public static byte[] ReadBlock(BinaryReader reader)
    {
        int length = reader.ReadInt32();
        if (length < 0 || length > MaxBlockBytes)
            throw new InvalidDataException($"a block has an invalid length of {length} bytes");
        return ReadBytes(reader, length);
    }

    /// <summary>
    /// Reads what <see cref="BinaryWriter.Write(string)"/> wrote. Invalid UTF-8 is refused, not replaced.
    /// </summary>
    public static string ReadText(BinaryReader reader) =>
        s_strict.GetString(ReadBytes(reader, reader.Read7BitEncodedInt()));

    /// <summary>Throws if there are bytes left, which would otherwise be lost unnoticed.</summary>
    public static void RequireEnd(BinaryReader reader)
    {
        if (Remaining(reader) > 0) throw new InvalidDataException($"{Remaining(reader)} bytes follow its end");
    }

    /// <summary>Checks the length before it allocates memory for it.</summary>
    private static byte[] ReadBytes(BinaryReader reader, int length)
    {
        if (length < 0 || length > Remaining(reader)) throw new EndOfStreamException();
        return reader.ReadBytes(length);
    }

    private static long Remaining(BinaryReader reader) => reader.BaseStream.Length - reader.BaseStream.Position;

    /// <summary>Runs a decoder, and converts any exception caused by invalid bytes to a FormationException.</summary>
    public static T Guard<T>(string what, Func<T> decode)
    {
        try
        {
            return decode();
        }
        catch (Exception e) when (e is IOException or ArgumentException or InvalidDataException or FormatException)
        {
            throw new FormationException($"The {what} cannot be read: {e.Message}");
        }
    }
}
