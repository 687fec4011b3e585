using System.Buffers.Text;
using System.Globalization;
using System.Numerics;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace Orleans.Raft.States;

/// <summary>The text that Json.NET writes for strings, numbers, times and the like.</summary>
internal static class LeafCodecs
{
    private const string TimeFormat = "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK";

    /// <returns>Null for any other type.</returns>
    public static Codec? Create(Type type, StateCodecs codecs) => type.IsEnum
        ? (Codec?)typeof(LeafCodecs).GetMethod(nameof(OfEnum), BindingFlags.NonPublic | BindingFlags.Static)!
            .MakeGenericMethod(type, type.GetEnumUnderlyingType()).Invoke(null, [codecs])
        : Type.GetTypeCode(type) switch
        {
            TypeCode.String => new LeafCodec<string>(
                codecs, JsonTokenType.String, (output, text) => output.AddString(text), ReadString),
            TypeCode.Boolean => new LeafCodec<bool>(
                codecs, JsonTokenType.None, (output, flag) => output.Add(flag ? "true"u8 : "false"u8), ReadBoolean),
            TypeCode.SByte => Integer<sbyte>(codecs, (ref json, out value) => json.TryGetSByte(out value)),
            TypeCode.Byte => Integer<byte>(codecs, (ref json, out value) => json.TryGetByte(out value)),
            TypeCode.Int16 => Integer<short>(codecs, (ref json, out value) => json.TryGetInt16(out value)),
            TypeCode.UInt16 => Integer<ushort>(codecs, (ref json, out value) => json.TryGetUInt16(out value)),
            TypeCode.Int32 => Integer<int>(codecs, (ref json, out value) => json.TryGetInt32(out value)),
            TypeCode.UInt32 => Integer<uint>(codecs, (ref json, out value) => json.TryGetUInt32(out value)),
            TypeCode.Int64 => Integer<long>(codecs, (ref json, out value) => json.TryGetInt64(out value)),
            TypeCode.UInt64 => Integer<ulong>(codecs, (ref json, out value) => json.TryGetUInt64(out value)),
            // These two give infinity for a number that is too large.
            TypeCode.Single => Real<float>(codecs, (ref json, out value) => json.TryGetSingle(out value) && float.IsFinite(value)),
            TypeCode.Double => Real<double>(codecs, (ref json, out value) => json.TryGetDouble(out value) && double.IsFinite(value)),
            // Json.NET adds ".0" to a whole decimal, which changes its scale. It reads both forms.
            TypeCode.Decimal => Integer<decimal>(codecs, (ref json, out value) => json.TryGetDecimal(out value)),
            _ => OfText(type, codecs),
        };

    private static Codec? OfText(Type type, StateCodecs codecs) => type switch
    {
        _ when type == typeof(DateTime) =>
            Quoted<DateTime>(codecs, TimeFormat, (ref json, out value) => json.TryGetDateTime(out value)),
        _ when type == typeof(DateTimeOffset) =>
            Quoted<DateTimeOffset>(codecs, TimeFormat, (ref json, out value) => json.TryGetDateTimeOffset(out value)),
        _ when type == typeof(Guid) => Quoted<Guid>(codecs, "D", (ref json, out value) => json.TryGetGuid(out value)),
        _ when type == typeof(TimeSpan) => Quoted<TimeSpan>(codecs, "c", (ref json, out value) =>
            Utf8Parser.TryParse(json.ValueSpan, out value, out int length, 'c') && length == json.ValueSpan.Length),
        _ when type == typeof(DateOnly) => Quoted<DateOnly>(codecs, "O", (ref json, out value) =>
            DateOnly.TryParse(StateReader.TextOf(ref json), CultureInfo.InvariantCulture, out value)),
        _ when type == typeof(TimeOnly) => Quoted<TimeOnly>(codecs, "HH:mm:ss.FFFFFFF", (ref json, out value) =>
            TimeOnly.TryParse(StateReader.TextOf(ref json), CultureInfo.InvariantCulture, out value)),
        _ when type == typeof(Uri) => new LeafCodec<Uri>(codecs, JsonTokenType.String,
            (output, uri) => output.AddString(uri.OriginalString),
            (ref json, out value) =>
                Uri.TryCreate(StateReader.TextOf(ref json), UriKind.RelativeOrAbsolute, out value!)),
        _ => null,
    };

    private static LeafCodec<T> Integer<T>(StateCodecs codecs, LeafReader<T> read) where T : IUtf8SpanFormattable =>
        new(codecs, JsonTokenType.Number, (output, value) => output.AddFormatted(value), read);

    private static LeafCodec<T> Quoted<T>(StateCodecs codecs, string format, LeafReader<T> read)
        where T : IUtf8SpanFormattable =>
        new(codecs, JsonTokenType.String, (output, value) => output.AddQuoted(value, format), read);

    private static LeafCodec<T> Real<T>(StateCodecs codecs, LeafReader<T> read) where T : INumberBase<T> =>
        new(codecs, JsonTokenType.Number, WriteReal, read);

    private static void WriteReal<T>(JsonOutput output, T value) where T : INumberBase<T>
    {
        int start = output.Length;
        if (!T.IsFinite(value))
        {
            output.AddQuoted(value);
            return;
        }
        output.AddFormatted(value);
        if (!output.Written[start..].ContainsAny(".E"u8)) output.Add(".0"u8);
    }

    private static LeafCodec<T>? OfEnum<T, TNumber>(StateCodecs codecs) =>
        Create(typeof(TNumber), codecs) is not LeafCodec<TNumber> number ? null : new(codecs, JsonTokenType.Number,
            (output, value) => number.Write(output, Unsafe.BitCast<T, TNumber>(value)),
            (ref json, out value) =>
            {
                bool isRead = number.TryRead(ref json, out TNumber read);
                value = Unsafe.BitCast<TNumber, T>(read);
                return isRead;
            });

    private static bool ReadString(ref Utf8JsonReader json, out string value)
    {
        value = StateReader.TextOf(ref json)!;
        return true;
    }

    private static bool ReadBoolean(ref Utf8JsonReader json, out bool value)
    {
        value = json.TokenType == JsonTokenType.True;
        return value || json.TokenType == JsonTokenType.False;
    }
}
