using System.Text;

namespace Orleans.Raft.Extensions;

/// <summary>Writes and reads small rows of providers: a format version, then fields.</summary>
internal static class RowFormat
{
    private const byte Version = 1;

    public static byte[] Write(Action<BinaryWriter> fields)
    {
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        writer.Write(Version);
        fields(writer);
        return stream.ToArray();
    }

    /// <exception cref="InvalidDataException">The row has another format.</exception>
    public static T Read<T>(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row, Func<BinaryReader, T> fields)
    {
        using var reader = new BinaryReader(new MemoryStream(row.ToArray()));
        try
        {
            if (reader.ReadByte() != Version) throw Unreadable(key);
            T value = fields(reader);
            return reader.BaseStream.Position == row.Length ? value : throw Unreadable(key);
        }
        catch (Exception failure) when (failure is IOException or FormatException or ArgumentException)
        {
            throw Unreadable(key, failure);
        }
    }

    public static void WriteGuid(this BinaryWriter writer, Guid id) => writer.Write(id.ToByteArray());

    public static Guid ReadGuid(this BinaryReader reader) => new(reader.ReadBytes(16));

    /// <summary>Writes bytes with their length. Latin-1 maps each byte to one character and back.</summary>
    public static void WriteBlob(this BinaryWriter writer, ReadOnlySpan<byte> bytes) =>
        writer.Write(Encoding.Latin1.GetString(bytes));

    public static byte[] ReadBlob(this BinaryReader reader) => Encoding.Latin1.GetBytes(reader.ReadString());

    /// <summary>Writes bytes with their length. Unlike a blob, each byte takes one byte.</summary>
    public static void WriteRun(this BinaryWriter writer, ReadOnlySpan<byte> bytes)
    {
        writer.Write7BitEncodedInt(bytes.Length);
        writer.Write(bytes);
    }

    public static byte[] ReadRun(this BinaryReader reader) => reader.ReadBytes(reader.ReadCount());

    public static void WriteList<T>(this BinaryWriter writer, IReadOnlyCollection<T> items, Action<T> write)
    {
        writer.Write7BitEncodedInt(items.Count);
        foreach (T item in items) write(item);
    }

    public static T[] ReadList<T>(this BinaryReader reader, Func<BinaryReader, T> read)
    {
        var items = new T[reader.ReadCount()];
        for (int i = 0; i < items.Length; i++) items[i] = read(reader);
        return items;
    }

    public static void WriteNumber(this BinaryWriter writer, long number) => writer.Write7BitEncodedInt64(number);

    /// <summary>Reads a number that is not negative.</summary>
    public static long ReadNumber(this BinaryReader reader) =>
        reader.Read7BitEncodedInt64() is >= 0 and var number ? number : throw new FormatException("Negative number.");

    public static void WriteTime(this BinaryWriter writer, DateTimeOffset time) =>
        writer.WriteNumber(time.ToUnixTimeMilliseconds());

    public static DateTimeOffset ReadTime(this BinaryReader reader) =>
        DateTimeOffset.FromUnixTimeMilliseconds(reader.ReadNumber());

    /// <summary>Unlike <see cref="WriteTime"/>, it keeps fractions of a millisecond.</summary>
    public static void WriteExactTime(this BinaryWriter writer, DateTimeOffset time) => writer.WriteNumber(time.UtcTicks);

    public static DateTimeOffset ReadExactTime(this BinaryReader reader) => new(reader.ReadNumber(), TimeSpan.Zero);

    public static InvalidDataException Unreadable(ReadOnlyMemory<byte> key, Exception? inner = null) => new(
        $"The row '{ProviderKeys.Describe(key)}' has an unknown format. A newer version wrote it, or an application "
        + $"changed it. Keys that begin with '{ProviderKeys.Root}' are reserved.", inner);

    /// <summary>Reads how many items follow. Each takes at least a byte, so the row's size bounds the number.</summary>
    private static int ReadCount(this BinaryReader reader) =>
        reader.Read7BitEncodedInt() is >= 0 and var count
            && count <= reader.BaseStream.Length - reader.BaseStream.Position
            ? count
            : throw new FormatException("A length exceeds the row.");
}
