using System.Globalization;
using System.Numerics;
using System.Text;
using Newtonsoft.Json;

namespace Orleans.Raft.States;

/// <summary>Tells whether a stored number fits its member's present type.</summary>
/// <remarks>Json.NET would read 19.99 as the long 20. It refuses 19.99 as an int, but a member may take that error
/// for the sign of a reused id, and would drop the value.</remarks>
internal static class LossyNumbers
{
    /// <summary>Json.NET would read "1,5" as 15, and "1E+300" as an infinite float.</summary>
    public static bool Fits(string text, Type type, CultureInfo culture)
    {
        if (type.IsEnum || Type.GetTypeCode(type) is < TypeCode.SByte or > TypeCode.Decimal
            || !double.TryParse(text, culture, out _)) return true;
        return double.TryParse(text, NumberStyles.Float, culture, out double real) && Type.GetTypeCode(type) switch
        {
            // "NaN" and "Infinity" have no digit.
            TypeCode.Single => float.IsFinite((float)real) || !text.Any(char.IsAsciiDigit),
            TypeCode.Double => double.IsFinite(real) || !text.Any(char.IsAsciiDigit),
            TypeCode.Decimal => decimal.TryParse(text, NumberStyles.Float, culture, out _),
            _ => Encoding.UTF8.GetBytes(text) is var digits && IsInteger(digits) && Fits(digits, type),
        };
    }

    /// <summary>Whether a string is the text of the number that it would become. "007" is not.</summary>
    public static bool KeepsForm(string text, Type type, CultureInfo culture)
    {
        if (type.IsEnum || !text.Any(char.IsAsciiDigit)) return true;
        return Type.GetTypeCode(type) switch
        {
            TypeCode.Single => KeepsForm<float>(text, culture),
            TypeCode.Double => KeepsForm<double>(text, culture),
            TypeCode.Decimal => KeepsForm<decimal>(text, culture),
            >= TypeCode.SByte and <= TypeCode.UInt64 => KeepsForm<Int128>(text, culture),
            _ => true,
        };
    }

    /// <remarks>Every key is a string, so the form of a fraction may be that of another type of number.</remarks>
    public static bool KeyFits(string key, Type type) => Fits(key, type, CultureInfo.InvariantCulture)
        && (Type.GetTypeCode(type) >= TypeCode.Single || KeepsForm(key, type, CultureInfo.InvariantCulture));

    public static bool Fits(ReadOnlySpan<byte> digits, Type type) => Type.GetTypeCode(type) switch
    {
        _ when type.IsEnum => Enum.TryParse(type, Encoding.UTF8.GetString(digits), out _),
        TypeCode.Boolean => RealOf(digits) is 0 or 1,
        TypeCode.Single => float.IsFinite((float)RealOf(digits)),
        TypeCode.Double => double.IsFinite(RealOf(digits)),
        TypeCode.Decimal => decimal.TryParse(digits, NumberStyles.Float, CultureInfo.InvariantCulture, out _),
        // For these three, Json.NET refuses even 1.0.
        TypeCode.Byte => IsInteger(digits) && Fits<byte>(digits),
        TypeCode.Int16 => IsInteger(digits) && Fits<short>(digits),
        TypeCode.Int32 => IsInteger(digits) && Fits<int>(digits),
        TypeCode.SByte => Fits<sbyte>(digits),
        TypeCode.UInt16 => Fits<ushort>(digits),
        TypeCode.UInt32 => Fits<uint>(digits),
        TypeCode.Int64 => Fits<long>(digits),
        TypeCode.UInt64 => Fits<ulong>(digits),
        // Int128 bounds the work for a large exponent.
        _ => type != typeof(BigInteger) || IsInteger(digits) || Fits<Int128>(digits),
    };

    private static bool KeepsForm<T>(string text, CultureInfo culture) where T : struct, INumber<T> =>
        !T.TryParse(text, NumberStyles.Float, culture, out T number) || number.ToString(null, culture) == text;

    /// <summary>Json.NET reads a number with a point or an exponent as a double, which has fewer digits than a long.</summary>
    private static bool Fits<T>(ReadOnlySpan<byte> digits) where T : struct, IBinaryInteger<T> =>
        T.TryParse(digits, NumberStyles.Float, CultureInfo.InvariantCulture, out T whole)
        && (IsInteger(digits) || Int128.CreateChecked(whole) == (Int128)RealOf(digits));

    private static bool IsInteger(ReadOnlySpan<byte> digits) => !digits.ContainsAny(".eE"u8);

    private static double RealOf(ReadOnlySpan<byte> digits) => double.Parse(digits, CultureInfo.InvariantCulture);
}

/// <param name="name">The value's stored name, if it has one.</param>
internal sealed class LossyNumberException(string? name, Type type) : JsonSerializationException(
    $"The stored {(name is null ? "value" : $"'{name}'")} does not fit a {type}. {Advice}")
{
    private const string Advice = "If a member's type has changed, change it back, and add a member with a new name and [Id].";

    /// <summary>If an error handler declines the loss, Json.NET throws an exception of its own, which quotes this one's message.</summary>
    public static bool HasCaused(Exception? failure) =>
        failure is not null && (failure.Message.Contains(Advice, StringComparison.Ordinal) || HasCaused(failure.InnerException));
}
