using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Newtonsoft.Json;

namespace Orleans.Raft.States;

/// <summary>A growing buffer of JSON text, with Json.NET's way to escape strings.</summary>
internal sealed class JsonOutput
{
    private const int LongestNumber = 64;

    private static readonly SearchValues<char> Escaped = SearchValues.Create(
        [.. Enumerable.Range(0, 32).Select(code => (char)code), .. "\"\\\u0085\u2028\u2029"]);

    private byte[] _bytes = new byte[4096];

    public int Length { get; set; }

    public int Capacity => _bytes.Length;

    public ReadOnlySpan<byte> Written => _bytes.AsSpan(0, Length);

    /// <summary>The strings with half a surrogate pair, for which UTF-8 has only a replacement character.</summary>
    public List<(int Offset, string Text)> Replaced { get; } = [];

    public static byte[] Quote(string text) => Encoding.UTF8.GetBytes(JsonConvert.ToString(text));

    public void Add(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(Room(bytes.Length));
        Length += bytes.Length;
    }

    public void Add(char ascii)
    {
        Room(1)[0] = (byte)ascii;
        Length++;
    }

    public void AddFormatted<T>(T value, string? format = null) where T : IUtf8SpanFormattable
    {
        value.TryFormat(Room(LongestNumber), out int written, format, CultureInfo.InvariantCulture);
        Length += written;
    }

    public void AddQuoted<T>(T value, string? format = null) where T : IUtf8SpanFormattable
    {
        Add('"');
        AddFormatted(value, format);
        Add('"');
    }

    public void AddString(string text)
    {
        (int start, bool isPlain) = (Length, !text.AsSpan().ContainsAny(Escaped));
        ReadOnlySpan<char> inner = isPlain ? text : JsonConvert.ToString(text).AsSpan(1..^1);
        Add('"');
        Span<byte> room = Room(inner.Length < 1024 ? 3 * inner.Length : Encoding.UTF8.GetByteCount(inner));
        if (Utf8.FromUtf16(inner, room, out _, out int written, replaceInvalidSequences: false) != OperationStatus.Done)
        {
            written = Encoding.UTF8.GetBytes(inner, room);
            Replaced.Add((start, text));
        }
        Length += written;
        Add('"');
    }

    /// <summary>Whether a colon follows the string at an offset.</summary>
    public bool IsName(int offset)
    {
        while (_bytes[++offset] != '"') offset += _bytes[offset] == '\\' ? 1 : 0;
        return Written[offset..] is [_, (byte)':', ..];
    }

    public void AddBase64(ReadOnlySpan<byte> bytes)
    {
        Add('"');
        Span<byte> room = Room(System.Buffers.Text.Base64.GetMaxEncodedToUtf8Length(bytes.Length));
        System.Buffers.Text.Base64.EncodeToUtf8(bytes, room, out _, out int written);
        Length += written;
        Add('"');
    }

    private Span<byte> Room(int count)
    {
        if (count > _bytes.Length - Length)
            Array.Resize(ref _bytes, Math.Max(checked(Length + count), (int)Math.Min(2L * Length, Array.MaxLength)));
        return _bytes.AsSpan(Length);
    }
}
