using System.Globalization;

namespace Orleans.Raft.KeyValue;

/// <summary>How a write depends on the row that it replaces. The numbers are part of the log's format.</summary>
internal enum Derivation : byte
{
    None = 0,

    /// <summary>A new value with the row's deadline.</summary>
    KeepDeadline = 1,

    /// <summary>The row's number plus an amount, with the row's deadline.</summary>
    Increment = 2,

    /// <summary>The row's value with a new deadline. A missing row stays missing.</summary>
    Renew = 3,
}

/// <summary>A counter's value: decimal digits with an optional minus sign, within the range of a <see cref="long"/>.</summary>
internal static class CounterText
{
    public const int MaxBytes = 20;

    public static ReadOnlySpan<byte> Missing => "0"u8;

    public static bool IsNumber(ReadOnlySpan<byte> text) =>
        (text is [(byte)'-', .. var rest] ? rest : text) is [_, ..] digits && !digits.ContainsAnyExceptInRange((byte)'0', (byte)'9');

    /// <returns>False if the text is no number, or it or the sum is out of range.</returns>
    public static bool TryAdd(ReadOnlySpan<byte> text, long amount, out long sum)
    {
        sum = 0;
        if (!IsNumber(text) || !long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long old)) return false;
        sum = unchecked(old + amount);
        return (sum < old) == (amount < 0);
    }

    public static ReadOnlySpan<byte> Format(long number, Span<byte> buffer)
    {
        number.TryFormat(buffer, out int length, provider: CultureInfo.InvariantCulture);
        return buffer[..length];
    }

    public static CounterException Refusal(bool isNumber) => isNumber
        ? new(code: "Overflow", "The counter would leave the range of a 64-bit integer; nothing was changed.")
        : new(code: "NotANumber", "The value to increment is not a decimal integer; nothing was changed.");
}
