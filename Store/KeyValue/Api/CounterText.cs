using System.Globalization;

namespace Orleans.Raft.KeyValue;

/// <summary>Makes the exception by which one of the two interfaces reports an error.</summary>
internal delegate T CreateError<out T>(string code, string message);

/// <summary>
/// A counter's value: decimal digits with an optional minus sign, within the range of a <see cref="long"/>.
/// </summary>
/// <remarks><c>Grains.Interfaces</c> compiles this file too.</remarks>
internal static class CounterText
{
    public const int MaxBytes = 20;

    public static ReadOnlySpan<byte> Missing => "0"u8;

    public static bool IsNumber(ReadOnlySpan<byte> text) =>
        (text is [(byte)'-', .. var rest] ? rest : text) is [_, ..] digits
            && !digits.ContainsAnyExceptInRange((byte)'0', (byte)'9');

    /// <returns>False if the text is no number, or is out of range.</returns>
    public static bool TryParse(ReadOnlySpan<byte> text, out long number)
    {
        number = 0;
        return IsNumber(text)
            && long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number);
    }

    /// <returns>False if the text is no number, or it or the sum is out of range.</returns>
    public static bool TryAdd(ReadOnlySpan<byte> text, long amount, out long sum)
    {
        sum = 0;
        if (!TryParse(text, out long old)) return false;
        sum = unchecked(old + amount);
        return (sum < old) == (amount < 0);
    }

    public static ReadOnlySpan<byte> Format(long number, Span<byte> buffer)
    {
        number.TryFormat(buffer, out int length, provider: CultureInfo.InvariantCulture);
        return buffer[..length];
    }

    public static T Refusal<T>(bool isNumber, CreateError<T> create) => isNumber
        ? create("Overflow", "The counter would leave the range of a 64-bit integer; nothing was changed.")
        : create("NotANumber", "The value to increment is not a decimal integer; nothing was changed.");
}
