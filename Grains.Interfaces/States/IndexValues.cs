using System.Collections;
using System.Globalization;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Values of one kind can be equal, and sort among each other.</summary>
internal enum ValueKind
{
    Null, Boolean, Number, Text, Date, Time, Guid,
}

/// <summary>
/// Turns the values of an index into bytes that sort as the values do. A tuple is its items one after the other, and
/// each item begins with a tag and shows its own end.
/// </summary>
/// <remarks>Invariant: this encoding never changes, because stored entries are found by it.</remarks>
internal static class IndexValues
{
    /// <summary>Is above every tag.</summary>
    public const byte AfterAll = 0xff;

    public const int MostValues = 256;

    /// <summary>The tags of the values that can be compared with each other, from the first to before the end.</summary>
    private static readonly (ValueKind Kind, Tag First, Tag End)[] s_kinds =
    [
        (ValueKind.Null, Tag.Null, Tag.False), (ValueKind.Boolean, Tag.False, Tag.NaN),
        (ValueKind.Number, Tag.NaN, Tag.Text), (ValueKind.Text, Tag.Text, Tag.Moment),
        (ValueKind.Date, Tag.Moment, Tag.Duration), (ValueKind.Time, Tag.Duration, Tag.Guid),
        (ValueKind.Guid, Tag.Guid, Tag.Guid + 1),
    ];

    private enum Tag : byte
    {
        Null = 1, False, True, NaN, NegativeInfinity, Negative, Zero, Positive, Infinity, Text, Moment, Duration, Guid,
    }

    /// <summary>Encodes what an index's function returns: no value, one, or several.</summary>
    /// <exception cref="ArgumentException">There are too many, or one has a type that cannot be indexed.</exception>
    public static byte[][] EncodeAll(object? values) => values switch
    {
        null => [],
        IEnumerable several and not (string or byte[]) =>
            several.OfType<object>().Take(MostValues + 1).Select(Encode).ToArray() is { Length: <= MostValues } all
                ? all
                : throw new ArgumentException($"A state may have at most {MostValues} values in one index."),
        _ => [Encode(values)],
    };

    /// <exception cref="ArgumentException">The value has a type that cannot be indexed.</exception>
    public static byte[] Encode(object value)
    {
        List<byte> bytes = [];
        Add(bytes, value);
        return [.. bytes];
    }

    /// <summary>Lists the values in what an index's function returns, each as its items.</summary>
    public static IEnumerable<object?[]> ItemsOfAll(object? values) => values switch
    {
        null => [],
        IEnumerable several and not (string or byte[]) => several.OfType<object>().Select(ItemsOf),
        _ => [ItemsOf(values)],
    };

    /// <summary>The kind of the item that some bytes begin with; null if they begin with none.</summary>
    public static ValueKind? KindOf(ReadOnlySpan<byte> bytes)
    {
        foreach ((ValueKind kind, Tag first, Tag end) in s_kinds)
            if (bytes is [var tag, ..] && tag >= (byte)first && tag < (byte)end) return kind;
        return null;
    }

    public static (byte First, byte End) TagsOf(ValueKind kind) =>
        Array.Find(s_kinds, one => one.Kind == kind) is var tags ? ((byte)tags.First, (byte)tags.End) : default;

    /// <summary>The length of the item that some bytes begin with. It is at most that of the bytes.</summary>
    public static int LengthOf(ReadOnlySpan<byte> bytes)
    {
        int length = (Tag)bytes[0] switch
        {
            Tag.Negative or Tag.Positive or Tag.Text => 0,
            Tag.Moment or Tag.Duration => 1 + sizeof(long),
            Tag.Guid => 17,
            _ => 1,
        };
        if (length > 0) return Math.Min(length, bytes.Length);
        bool isText = (Tag)bytes[0] == Tag.Text;
        int end = isText ? 1 : 3, last = (Tag)bytes[0] == Tag.Negative ? 0xff : 0;
        while (end < bytes.Length && bytes[end] != last) end += isText && bytes[end] == 0x80 ? 3 : 1;
        return Math.Min(end + 1, bytes.Length);
    }

    /// <summary>Decodes one item of text; null if it is not ASCII.</summary>
    public static string? AsciiOf(byte[] item) =>
        item.Contains((byte)0x80) ? null : string.Concat(item.Skip(1).SkipLast(1).Select(code => (char)(code - 1)));

    private static object?[] ItemsOf(object? value) => value is ITuple { Length: > 0 } tuple
        ? [.. Enumerable.Range(0, tuple.Length).SelectMany(i => ItemsOf(tuple[i]))]
        : [value];

    private static void Add(List<byte> bytes, object? value)
    {
        switch (value)
        {
            case null or bool:
                bytes.Add((byte)(value is null ? Tag.Null : value is true ? Tag.True : Tag.False));
                break;
            case string or char:
                AddText(bytes, value.ToString()!);
                break;
            case Enum member:
                AddNumber(bytes, member.ToString("D"));
                break;
            case sbyte or byte or short or ushort or int or uint or long or ulong or decimal or float or double:
                AddNumber(bytes, ((IFormattable)value).ToString(null, CultureInfo.InvariantCulture));
                break;
            case DateTime time:
                AddTicks(bytes, Tag.Moment, time.Ticks);
                break;
            case DateTimeOffset time:
                AddTicks(bytes, Tag.Moment, time.UtcTicks);
                break;
            case DateOnly day:
                AddTicks(bytes, Tag.Moment, day.DayNumber * TimeSpan.TicksPerDay);
                break;
            case TimeSpan or TimeOnly:
                AddTicks(bytes, Tag.Duration, value is TimeOnly clock ? clock.Ticks : ((TimeSpan)value).Ticks);
                break;
            case Guid guid:
                bytes.AddRange([(byte)Tag.Guid, .. guid.ToByteArray(bigEndian: true)]);
                break;
            case ITuple { Length: > 0 } tuple:
                for (int i = 0; i < tuple.Length; i++) Add(bytes, tuple[i]);
                break;
            default:
                throw new ArgumentException($"An index cannot hold a {value.GetType()}. It takes strings, numbers, "
                    + "dates, times, GUIDs, enums, booleans, and tuples of these.");
        }
    }

    /// <summary>Sorts as <see cref="StringComparer.Ordinal"/>.</summary>
    private static void AddText(List<byte> bytes, string text)
    {
        bytes.Add((byte)Tag.Text);
        foreach (char character in text)
        {
            if (character < 0x7f) bytes.Add((byte)(character + 1));
            else bytes.AddRange([0x80, (byte)(character >> 8), (byte)character]);
        }
        bytes.Add(0);
    }

    /// <summary>Writes the decimal exponent and digits, so that equal numbers of different types are equal.</summary>
    private static void AddNumber(List<byte> bytes, string text)
    {
        ReadOnlySpan<char> unsigned = text.AsSpan().TrimStart('-');
        int powerAt = unsigned.IndexOf('E');
        ReadOnlySpan<char> mantissa = powerAt < 0 ? unsigned : unsigned[..powerAt];
        int pointAt = mantissa.IndexOf('.');
        ReadOnlySpan<char> all = pointAt < 0 ? mantissa : string.Concat(mantissa[..pointAt], mantissa[(pointAt + 1)..]);
        ReadOnlySpan<char> digits = all.TrimStart('0');
        Tag tag = text switch
        {
            "NaN" => Tag.NaN,
            "Infinity" => Tag.Infinity,
            "-Infinity" => Tag.NegativeInfinity,
            _ => digits.Length == 0 ? Tag.Zero : text[0] == '-' ? Tag.Negative : Tag.Positive,
        };
        bytes.Add((byte)tag);
        if (tag is not (Tag.Negative or Tag.Positive)) return;

        const int Bias = 1000;
        int power = powerAt < 0 ? 0 : int.Parse(unsigned[(powerAt + 1)..], CultureInfo.InvariantCulture);
        int wholeDigits = pointAt < 0 ? mantissa.Length : pointAt, leadingZeros = all.Length - digits.Length;
        int exponent = Bias + wholeDigits - leadingZeros + power;
        int flip = tag == Tag.Negative ? 0xff : 0;
        bytes.Add((byte)((exponent >> 8) ^ flip));
        bytes.Add((byte)(exponent ^ flip));
        foreach (char digit in digits.TrimEnd('0')) bytes.Add((byte)(digit ^ flip));
        bytes.Add((byte)flip);
    }

    private static void AddTicks(List<byte> bytes, Tag tag, long ticks)
    {
        bytes.Add((byte)tag);
        for (int shift = 56; shift >= 0; shift -= 8) bytes.Add((byte)((ticks ^ long.MinValue) >> shift));
    }
}
