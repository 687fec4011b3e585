using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Orleans.Raft.Extensions;

/// <summary>Builds the store keys that providers use: printable ASCII, in parts separated by slashes.</summary>
/// <remarks>Invariant: this mapping never changes, because stored rows are found by it.</remarks>
internal static class ProviderKeys
{
    public const string Root = "~orleans/";

    private const int MaxPartLength = 128;
    private const int KeptLength = 48;

    private static readonly SearchValues<char> Plain =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:+@");

    /// <summary>The start of all keys of one provider. It ends with a slash.</summary>
    public static string Prefix(params string[] names) => $"{Root}{string.Join('/', names.Select(Part))}/";

    /// <summary>
    /// Escapes a string for use in a key, and uses a hash to shorten a long string. Different strings give different
    /// results.
    /// </summary>
    public static string Part(string text)
    {
        string part = text.AsSpan().ContainsAnyExcept(Plain) ? Escape(text) : text;
        return part.Length <= MaxPartLength
            ? part
            : $"{part.AsSpan(0, KeptLength)}={Convert.ToHexStringLower(SHA256.HashData(Encode(part)))}";
    }

    /// <summary>Grain ids are bytes, which need not be valid UTF-8.</summary>
    public static string Part(ReadOnlySpan<byte> id) => Part(Encoding.Latin1.GetString(id));

    /// <summary>What the parts of all strings with this beginning start with, even the shortened ones.</summary>
    public static string StartOf(string text) =>
        Part(text) is var part && part.Length > KeptLength ? part[..KeptLength] : part;

    /// <summary>A shortened part is shown as it is stored, so it is also accepted so.</summary>
    public static string PartOrSelf(string text) => IsShortened(text) ? text : Part(text);

    /// <summary>Whether a part is the start of a long string and its hash.</summary>
    public static bool IsShortened(string part) =>
        part.Length == KeptLength + 1 + (2 * SHA256.HashSizeInBytes) && part[KeptLength] == '=';

    /// <summary>The string that a part was made from; null if the part is shortened or malformed.</summary>
    public static string? TextOf(string part)
    {
        if (!part.AsSpan().ContainsAnyExcept(Plain)) return part;
        var text = new StringBuilder();
        for (ReadOnlySpan<char> rest = part; !rest.IsEmpty;)
        {
            (int start, int end) = rest is ['%', 'u', ..] ? (2, 6) : rest[0] == '%' ? (1, 3) : (0, 1);
            ushort code = rest[0];
            if (start > 0 && (rest.Length < end
                || !ushort.TryParse(rest[start..end], NumberStyles.AllowHexSpecifier, null, out code))) return null;
            text.Append((char)code);
            rest = rest[end..];
        }
        return Part(text.ToString()) == part ? text.ToString() : null;
    }

    /// <summary>Like <see cref="TextOf"/>, for a part of a grain's id.</summary>
    public static byte[]? BytesOf(string part) => TextOf(part) is { } text ? Encoding.Latin1.GetBytes(text) : null;

    public static byte[] Encode(string key) => Encoding.ASCII.GetBytes(key);

    public static string Describe(ReadOnlyMemory<byte> key) => Encoding.ASCII.GetString(key.Span);

    // Uri.EscapeDataString would map all unpaired surrogates to the same text.
    private static string Escape(string text)
    {
        var escaped = new StringBuilder();
        foreach (char character in text)
        {
            if (Plain.Contains(character)) escaped.Append(character);
            else if (character <= byte.MaxValue) escaped.Append($"%{(int)character:x2}");
            else escaped.Append($"%u{(int)character:x4}");
        }
        return escaped.ToString();
    }
}
