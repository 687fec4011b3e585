using System.Globalization;
using System.Numerics;
using System.Text;
using Newtonsoft.Json;

namespace Orleans.Raft.Server;

/// <summary>Finds the stored values that Json.NET would silently turn into another number after a member's type has changed.</summary>
internal static class LossyNumbers
{
    public static bool ChangesNumber(ReadOnlySpan<byte> digits, Type type) => Type.GetTypeCode(type) switch
    {
        _ when type.IsEnum => IsInteger(digits) && !Enum.TryParse(type, Encoding.UTF8.GetString(digits), out _),
        TypeCode.Boolean => RealOf(digits) is not (0 or 1),
        TypeCode.Single => !float.IsFinite((float)RealOf(digits)),
        // For byte, short and int, Json.NET itself refuses a fraction.
        TypeCode.SByte or TypeCode.UInt16 or TypeCode.UInt32 or TypeCode.Int64 or TypeCode.UInt64 => IsRounded(digits),
        _ => type == typeof(BigInteger) && IsRounded(digits),
    };

    /// <summary>Json.NET ignores separators of thousands wherever they stand, so it reads "1,5" as 15.</summary>
    public static bool ChangesText(string text, Type type, CultureInfo culture) =>
        Type.GetTypeCode(type) is TypeCode.Single or TypeCode.Double or TypeCode.Decimal
        && text.Contains(culture.NumberFormat.NumberGroupSeparator, StringComparison.Ordinal);

    /// <summary>Json.NET reads a number with a point or an exponent as a double, which has fewer digits than a long.</summary>
    private static bool IsRounded(ReadOnlySpan<byte> digits) => !IsInteger(digits)
        && !(Int128.TryParse(digits, NumberStyles.Float, CultureInfo.InvariantCulture, out Int128 whole) && whole == (Int128)RealOf(digits));

    private static bool IsInteger(ReadOnlySpan<byte> digits) => !digits.ContainsAny(".eE"u8);

    private static double RealOf(ReadOnlySpan<byte> digits) => double.Parse(digits, CultureInfo.InvariantCulture);
}

/// <param name="name">The value's stored name, if it has one.</param>
internal sealed class LossyNumberException(string? name, Type type) : JsonSerializationException(
    $"The stored {(name is null ? "value" : $"'{name}'")} does not fit a {type}. If a member's type has changed, change it back, "
    + "and add a member with a new name and [Id].");
