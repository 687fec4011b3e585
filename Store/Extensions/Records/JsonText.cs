using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Orleans.Raft.Extensions;

/// <summary>Checks JSON that people have written.</summary>
internal static class JsonText
{
    /// <summary>Editors and shells of Windows put a mark before the text, and some write UTF-16.</summary>
    public static ReadOnlyMemory<byte> AsUtf8(ReadOnlyMemory<byte> text) => text.Span switch
    {
        [0xef, 0xbb, 0xbf, ..] => text[3..],
        [0xff, 0xfe, ..] => Encoding.Convert(Encoding.Unicode, Encoding.UTF8, text[2..].ToArray()),
        [0xfe, 0xff, ..] => Encoding.Convert(Encoding.BigEndianUnicode, Encoding.UTF8, text[2..].ToArray()),
        _ => text,
    };

    public static bool IsJson(ReadOnlySpan<byte> value, int mostDepth = int.MaxValue)
    {
        try
        {
            var reader = new Utf8JsonReader(value, new JsonReaderOptions { MaxDepth = mostDepth });
            while (reader.Read()) continue;
            return Utf8.IsValid(value);
        }
        catch (JsonException)
        {
            return false;
        }
    }

    public static bool IsNull(ReadOnlySpan<byte> value) => value.Trim(" \t\r\n"u8).SequenceEqual("null"u8);
}
