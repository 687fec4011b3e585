using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;

namespace Orleans.Raft.Web;

/// <summary>How bytes, times and JSON are written in requests and answers.</summary>
/// <remarks>Bytes are a member X with text if they are UTF-8, and a member XBase64 otherwise.</remarks>
internal static class Wire
{
    private const int MostDetailLength = 500;

    public static readonly JsonSerializerOptions Json = new(JsonSerializerOptions.Strict)
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver(),
        // The letters of all scripts stay readable. The characters that have a meaning in HTML are still escaped.
        Encoder = JavaScriptEncoder.Create(UnicodeRanges.All),
    };

    private static readonly JsonSerializerOptions Shallow = new(Json) { MaxDepth = Limits.JsonDepth };

    public static string? Text(ReadOnlyMemory<byte>? bytes) =>
        bytes is { } given && Utf8.IsValid(given.Span) ? Encoding.UTF8.GetString(given.Span) : null;

    public static string? Base64(ReadOnlyMemory<byte>? bytes) =>
        bytes is { } given && !Utf8.IsValid(given.Span) ? Convert.ToBase64String(given.Span) : null;

    /// <summary>Reads a pair of members; null if both are missing.</summary>
    public static byte[]? Bytes(string name, string? text, string? base64) => (text, base64) switch
    {
        (null, null) => null,
        (_, null) => Encoding.UTF8.GetBytes(text),
        (null, _) => FromBase64($"{name}Base64", base64),
        _ => throw Refusal.BadArgument($"Give {name} or {name}Base64, not both."),
    };

    /// <summary>Takes both alphabets. A plus sign that was not escaped in a query arrives as a blank.</summary>
    public static byte[] FromBase64(string name, string text)
    {
        string url = text.Replace('+', '-').Replace(' ', '-').Replace('/', '_');
        try
        {
            return Base64Url.DecodeFromChars(url);
        }
        catch (FormatException)
        {
            throw Refusal.BadArgument($"{name} is not Base64.");
        }
    }

    /// <summary>Decodes percent signs to bytes, which need not be UTF-8.</summary>
    public static byte[] Unescape(ReadOnlySpan<char> encoded)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(encoded.ToArray());
        int length = 0;
        for (int at = 0; at < bytes.Length; at++)
        {
            byte next = bytes[at];
            if (next == '%')
            {
                if (at + 2 >= bytes.Length || !char.IsAsciiHexDigit((char)bytes[at + 1])
                    || !char.IsAsciiHexDigit((char)bytes[at + 2]))
                    throw Refusal.BadArgument("A percent sign needs two hexadecimal digits. Write %25 for the sign.");
                next = byte.Parse(bytes.AsSpan(at + 1, 2), NumberStyles.AllowHexSpecifier, null);
                at += 2;
            }
            bytes[length++] = next;
        }
        return bytes[..length];
    }

    public static TimeSpan TimeToLive(double seconds) => seconds is >= 0.001 and <= 3_153_600_000
        ? TimeSpan.FromSeconds(seconds)
        : throw Refusal.BadArgument("ttl must be a number of seconds, from a millisecond to a hundred years.");

    public static T Parse<T>(ReadOnlySpan<byte> json)
    {
        try
        {
            RequireFewItems(json);
            return JsonSerializer.Deserialize<T>(json, Shallow) ?? throw new JsonException("It is null.");
        }
        catch (JsonException failure)
        {
            // The message quotes a member's name, which can be as long as the body.
            throw Refusal.BadArgument("The JSON does not fit this request. "
                + string.Concat(failure.Message.EnumerateRunes().Take(MostDetailLength)));
        }
    }

    /// <summary>Counts before any object is made: three bytes of JSON can become an object of eighty.</summary>
    private static void RequireFewItems(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = Limits.JsonDepth });
        for (int items = 0; reader.Read();)
        {
            // Requests have lists only as members of their outermost object.
            if (reader is { CurrentDepth: 2, TokenType: not (JsonTokenType.EndObject or JsonTokenType.EndArray) }
                && ++items > Limits.Operations)
                throw Refusal.BadArgument($"A request has at most {Limits.Operations} conditions and writes.");
        }
    }
}

/// <summary>A part of a list.</summary>
/// <param name="Next">Missing after the last part.</param>
internal sealed record Paged<T>(IReadOnlyList<T> Rows, string? Next = null);
