using System.Globalization;
using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>The encoding of a file's text, with its name for <c>--encoding</c>.</summary>
/// <param name="Encoding">Null if the bytes are not decoded.</param>
internal sealed record TextEncoding(string Name, Encoding? Encoding)
{
    /// <summary>The ASCII SUB character, which the decoder substitutes for bytes that it cannot decode.</summary>
    public const char Substitute = '\x1a';

    private static readonly DecoderReplacementFallback s_notText = new(Substitute.ToString());

    private static readonly TextEncoding s_utf8 = new("UTF-8", Encoding.UTF8);

    public bool IsUtf8 => Encoding?.CodePage == Encoding.UTF8.CodePage;

    /// <exception cref="ShellException">There is no such encoding.</exception>
    public static TextEncoding Parse(Word word)
    {
        string name = word.ToText("the encoding");
        if (name == "bytes") return new TextEncoding(name, null);
        return Find(name) is { } encoding ? new TextEncoding(name, encoding) : throw new ShellException("BadOption",
            $"--encoding is the name of an encoding, such as windows-1252, utf-16le or shift_jis, not {word.Quoted}; "
            + "correct it");
    }

    /// <summary>The encoding that the byte-order mark of a file names; null if it has none.</summary>
    public static TextEncoding? Marked(ReadOnlySpan<byte> start) => start switch
    {
        [0xEF, 0xBB, 0xBF, ..] => s_utf8,
        [0xFF, 0xFE, 0, 0, ..] => new TextEncoding("UTF-32", Find("utf-32")),
        [0, 0, 0xFE, 0xFF, ..] => new TextEncoding("UTF-32", Find("utf-32BE")),
        [0xFF, 0xFE, ..] => new TextEncoding("UTF-16", Find("utf-16")),
        [0xFE, 0xFF, ..] => new TextEncoding("UTF-16", Find("utf-16BE")),
        _ => null,
    };

    private static Encoding? Find(string name)
    {
        EncodingProvider legacy = CodePagesEncodingProvider.Instance;
        EncoderFallback encoder = EncoderFallback.ExceptionFallback;
        try
        {
            // Python and others write cp1252 for windows-1252.
            if (name.StartsWith("cp", StringComparison.OrdinalIgnoreCase)
                && int.TryParse(name.AsSpan(2), NumberStyles.None, CultureInfo.InvariantCulture, out int page))
                return legacy.GetEncoding(page, encoder, s_notText) ?? Encoding.GetEncoding(page, encoder, s_notText);
            return legacy.GetEncoding(name, encoder, s_notText) ?? Encoding.GetEncoding(name, encoder, s_notText);
        }
        catch (Exception exception) when (exception is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }
}
