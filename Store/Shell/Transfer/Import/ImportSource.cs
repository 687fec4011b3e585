using System.IO.Compression;
using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>A file to import. Its text can be read more than once, even if it comes from a pipe.</summary>
internal sealed class ImportSource : IAsyncDisposable
{
    /// <summary>How much of the text is read to recognize its format.</summary>
    private const int HeadLength = 64 * 1024;

    private const int BufferBytes = 64 * 1024;

    /// <summary>Without this switch, .NET takes a gzip file that is cut short for a shorter text.</summary>
    private const string StrictGzip = "System.IO.Compression.UseStrictValidation";

    /// <summary>The ASCII SUB character. It stands for bytes that are not text while their line is searched.</summary>
    private const char Substitute = '\x1a';

    private readonly FileStream _file;
    private Encoding _encoding;

    private ImportSource(FileStream file, TextEncoding? asked) =>
        (_file, _encoding, IsBytes) = (file, asked?.Encoding ?? Encoding.UTF8, asked is { IsBytes: true });

    /// <summary>The beginning of the text.</summary>
    public string Head { get; private set; } = "";

    public bool IsCompressed { get; private set; }

    /// <summary>Whether each character of the text stands for one byte of the file.</summary>
    public bool IsBytes { get; }

    /// <summary>The fraction of the file read since its text was last opened, from 0 to 1; null if the file's length
    /// is not known.</summary>
    public double? PartRead => _file.Length > 0 ? (double)_file.Position / _file.Length : null;

    /// <param name="asked">The encoding that the user names; null for UTF-8. A byte-order mark in the file overrides
    /// it.</param>
    /// <exception cref="ShellException">The file cannot be opened.</exception>
    /// <exception cref="BadLineException">The file does not begin with text.</exception>
    /// <exception cref="InvalidDataException">The file cannot be unpacked.</exception>
    public static async Task<ImportSource> OpenAsync(
        string path, TextEncoding? asked, CancellationToken cancellationToken)
    {
        var source = new ImportSource(await TransferFile.OpenSeekableAsync(path, cancellationToken), asked);
        try
        {
            await source.ReadHeadAsync(cancellationToken);
            return source;
        }
        catch
        {
            await source.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Opens the text from its start. Only the reader that was opened last may be read. It throws
    /// <see cref="DecoderFallbackException"/> at bytes that are not text.
    /// </summary>
    public StreamReader OpenText() => Open(DecoderFallback.ExceptionFallback);

    /// <summary>Finds the bytes that a reader has refused, because a decoder knows no lines.</summary>
    public BadLineException Explain(DecoderFallbackException refusal)
    {
        (long line, long column) = Find(Substitute);
        return new BadLineException(_encoding is UTF8Encoding
            ? $"character {column}, \\x{refusal.BytesUnknown?[0]:x2}, is not UTF-8; to store the text in UTF-8, name "
                + $"the file's encoding, as in --encoding windows-1252; {TextEncoding.BytesAdvice}"
            : $"character {column} is no text in {_encoding.WebName}; the file is damaged, or has another encoding: "
                + "name it, as in --encoding windows-1252", line);
    }

    public ValueTask DisposeAsync() => _file.DisposeAsync();

    private async Task ReadHeadAsync(CancellationToken cancellationToken)
    {
        _file.Position = 0;
        IsCompressed = _file.ReadByte() == 0x1F && _file.ReadByte() == 0x8B;
        if (IsCompressed && !(AppContext.TryGetSwitch(StrictGzip, out bool isStrict) && isStrict))
            throw new InvalidOperationException($"A program that imports gzip files must set {StrictGzip}.");
        // A reader that detects a mark stops being strict, so this one only finds the encoding for the others.
        using StreamReader text = Open(DecoderFallback.ReplacementFallback, detectsMark: !IsBytes);
        char[] head = new char[HeadLength];
        Head = new string(head, 0, await text.ReadBlockAsync(head, cancellationToken));
        _encoding = text.CurrentEncoding;
        if (!IsBytes && Head.Contains('\0')) throw new BadLineException(TextEncoding.ZeroProblem, Find('\0').Line);
    }

    private StreamReader Open(DecoderFallback fallback, bool detectsMark = false)
    {
        var encoding = (Encoding)_encoding.Clone();
        encoding.DecoderFallback = fallback;
        _file.Position = 0;
        Stream bytes = IsCompressed ? new GZipStream(_file, CompressionMode.Decompress, leaveOpen: true) : _file;
        return new StreamReader(bytes, encoding, detectsMark, BufferBytes, leaveOpen: !IsCompressed);
    }

    private (long Line, long Column) Find(char wanted)
    {
        using StreamReader text = Open(new DecoderReplacementFallback($"{Substitute}"));
        (long line, long column) = (1, 1);
        for (int last = 0, next; (next = text.Read()) >= 0 && next != wanted; last = next)
        {
            if (next == '\r' || (next == '\n' && last != '\r')) line++;
            column = next is '\r' or '\n' ? 1 : column + 1;
        }
        return (line, column);
    }
}
