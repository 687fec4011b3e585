using System.Text.Json;

namespace Orleans.Raft.Shell;

/// <summary>
/// Keeps the <see cref="Lexer"/> from removing the quotes of JSON that is typed without quotes around it.
/// </summary>
internal static class JsonWords
{
    public const string Advice = "these quotes would be removed; put JSON in single quotes, as in '{\"a\":1}'";

    private static readonly JsonReaderOptions s_options = new() { MaxDepth = 256 };

    /// <summary>
    /// The length of the JSON object or array with which a text begins, if it has a string and ends a word. It may
    /// have blanks. Null for any other text.
    /// </summary>
    public static int? Measure(ReadOnlySpan<byte> text)
    {
        if (text is not [(byte)'{' or (byte)'[', ..] || !text.Contains((byte)'"')) return null;
        var reader = new Utf8JsonReader(text, s_options);
        try
        {
            reader.Read();
            reader.Skip();
        }
        catch (JsonException)
        {
            return null;
        }
        int length = (int)reader.BytesConsumed;
        return text[..length].Contains((byte)'"') && text[length..] is [] or [(byte)' ' or (byte)'\t', ..]
            ? length
            : null;
    }

    /// <summary>Whether a word so far looks like JSON whose brackets are still open.</summary>
    public static bool IsOpen(ReadOnlySpan<byte> word) => word is [(byte)'{' or (byte)'[', ..]
        && word.Count((byte)'{') + word.Count((byte)'[') > word.Count((byte)'}') + word.Count((byte)']');
}
