using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Orleans.Raft.Extensions;

/// <summary>A number of any type, as the invariant culture parses it.</summary>
internal readonly record struct KeyNumber(string Text);

/// <summary>
/// Reads an entry's key without knowing its type. A key is encoded as the value of an index is: each item of a tuple
/// begins with a tag, and shows its own end.
/// </summary>
internal static class KeyItems
{
    private const int ExponentBias = 1000, MaxPlainDigits = 30;

    private enum Tag : byte
    {
        Null = 1, False, True, NaN, NegativeInfinity, Negative, Zero, Positive, Infinity, Text, Moment, Duration, Guid,
    }

    /// <returns>
    /// Each item is null, a boolean, a <see cref="KeyNumber"/>, a string, a <see cref="DateTime"/>, a
    /// <see cref="TimeSpan"/> or a <see cref="Guid"/>.
    /// </returns>
    /// <exception cref="InvalidDataException">The bytes are no key.</exception>
    public static List<object?> Decode(ReadOnlySpan<byte> key)
    {
        List<object?> items = [];
        do items.Add(TakeItem(ref key));
        while (!key.IsEmpty);
        return items;
    }

    /// <summary>Shows a key as JSON does, with an array for a tuple.</summary>
    /// <inheritdoc cref="Decode"/>
    public static string Describe(ReadOnlySpan<byte> key)
    {
        List<string> items = Decode(key).ConvertAll(item => item switch
        {
            null => "null",
            bool flag => flag ? "true" : "false",
            KeyNumber number => char.IsAsciiDigit(number.Text[^1]) ? number.Text : Quote(number.Text),
            DateTime moment => Quote(moment.ToString("yyyy-MM-ddTHH:mm:ss.FFFFFFF", CultureInfo.InvariantCulture)),
            _ => Quote(Convert.ToString(item, CultureInfo.InvariantCulture)!),
        });
        return items is [var only] ? only : $"[{string.Join(',', items)}]";
    }

    /// <summary>Half of a surrogate pair becomes the replacement character.</summary>
    private static string Quote(string text) =>
        $"\"{JsonEncodedText.Encode(Encoding.UTF8.GetBytes(text), JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";

    private static object? TakeItem(ref ReadOnlySpan<byte> rest) => (Tag)Take(ref rest, 1)[0] switch
    {
        Tag.Null => null,
        Tag.False => false,
        Tag.True => true,
        Tag.NaN => new KeyNumber("NaN"),
        Tag.NegativeInfinity => new KeyNumber("-Infinity"),
        Tag.Negative => new KeyNumber($"-{TakeMagnitude(ref rest, flip: 0xff)}"),
        Tag.Zero => new KeyNumber("0"),
        Tag.Positive => new KeyNumber(TakeMagnitude(ref rest, flip: 0)),
        Tag.Infinity => new KeyNumber("Infinity"),
        Tag.Text => TakeText(ref rest),
        Tag.Moment => TakeTicks(ref rest) is >= 0 and var ticks && ticks <= DateTime.MaxValue.Ticks
            ? new DateTime(ticks)
            : throw Damaged(),
        Tag.Duration => new TimeSpan(TakeTicks(ref rest)),
        Tag.Guid => new Guid(Take(ref rest, 16), bigEndian: true),
        _ => throw Damaged(),
    };

    private static long TakeTicks(ref ReadOnlySpan<byte> rest) =>
        BinaryPrimitives.ReadInt64BigEndian(Take(ref rest, sizeof(long))) ^ long.MinValue;

    private static string TakeText(ref ReadOnlySpan<byte> rest)
    {
        var text = new StringBuilder();
        for (byte code; (code = Take(ref rest, 1)[0]) != 0;)
        {
            if (code > 0x80) throw Damaged();
            text.Append(code < 0x80 ? (char)(code - 1) : (char)BinaryPrimitives.ReadUInt16BigEndian(Take(ref rest, 2)));
        }
        return text.ToString();
    }

    /// <summary>The exponent says how many digits stand before the decimal point.</summary>
    private static string TakeMagnitude(ref ReadOnlySpan<byte> rest, int flip)
    {
        int exponent = (BinaryPrimitives.ReadUInt16BigEndian(Take(ref rest, 2)) ^ (flip * 0x101)) - ExponentBias;
        var read = new StringBuilder();
        for (int digit; (digit = Take(ref rest, 1)[0] ^ flip) != 0;)
            read.Append(char.IsAsciiDigit((char)digit) ? (char)digit : throw Damaged());
        string digits = read.Length > 0 && read[0] != '0' ? read.ToString() : throw Damaged();
        if (Math.Abs(exponent) > MaxPlainDigits)
            return string.Create(CultureInfo.InvariantCulture, $"0.{digits}E{exponent}");
        if (exponent <= 0) return $"0.{new string('0', -exponent)}{digits}";
        return exponent >= digits.Length ? digits.PadRight(exponent, '0') : digits.Insert(exponent, ".");
    }

    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> rest, int length)
    {
        ReadOnlySpan<byte> taken = length <= rest.Length ? rest[..length] : throw Damaged();
        rest = rest[length..];
        return taken;
    }

    private static InvalidDataException Damaged() => new("The key of an entry has an unknown format.");
}
