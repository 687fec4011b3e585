using System.Globalization;
using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>The value of <c>--encoding</c>.</summary>
/// <param name="IsBytes">Whether the file's bytes are stored as they are.</param>
internal sealed record TextEncoding(Encoding Encoding, bool IsBytes = false)
{
    public const string BytesAdvice = "to store the bytes of a tsv file as they are, add --encoding bytes";

    /// <summary>A zero is valid UTF-8, but it shows a file of another kind.</summary>
    public const string ZeroProblem = "a zero byte is not text; if the file is in UTF-16, use --encoding utf-16le; "
        + $"save a workbook as CSV, and unpack an archive that is not gzip; {BytesAdvice}";

    /// <exception cref="ShellException">There is no such encoding.</exception>
    public static TextEncoding Parse(Word word)
    {
        string name = word.ToText("the encoding");
        if (name == "bytes") return new TextEncoding(Encoding.Latin1, IsBytes: true);
        return Find(name) is { } encoding ? new TextEncoding(encoding) : throw new ShellException("BadOption",
            $"--encoding is the name of an encoding, such as windows-1252, utf-16le or shift_jis, not {word.Quoted}; "
            + "correct it");
    }

    private static Encoding? Find(string name)
    {
        EncodingProvider legacy = CodePagesEncodingProvider.Instance;
        try
        {
            // Python and others write cp1252 for windows-1252.
            if (name.StartsWith("cp", StringComparison.OrdinalIgnoreCase)
                && int.TryParse(name.AsSpan(2), NumberStyles.None, CultureInfo.InvariantCulture, out int page))
                return legacy.GetEncoding(page) ?? Encoding.GetEncoding(page);
            return legacy.GetEncoding(name) ?? Encoding.GetEncoding(name);
        }
        catch (Exception exception) when (exception is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }
}
