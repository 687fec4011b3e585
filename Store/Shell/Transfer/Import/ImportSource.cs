using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>A file to import. Its text can be read more than once, even if it comes from a pipe.</summary>
internal sealed class ImportSource : IAsyncDisposable
{
    /// <summary>How much of the file is read to recognize its format.</summary>
    private const int HeadBytes = 64 * 1024;

    private readonly FileStream _file;
    private readonly TextEncoding? _asked;
    private bool _isCompressed;
    private string? _container;
    private TextEncoding? _encoding;
    private bool _endsLinesWithCr;

    private ImportSource(FileStream file, TextEncoding? asked)
    {
        _file = file;
        _asked = asked;
    }

    /// <summary>The beginning of the text.</summary>
    public ReadOnlyMemory<byte> Head { get; private set; }

    public bool IsCompressed => _isCompressed;

    /// <summary>The fraction of the file read since its text was last opened, from 0 to 1; null if the file's length
    /// is not known.</summary>
    public double? PartRead => _file.Length > 0 ? (double)_file.Position / _file.Length : null;

    /// <param name="asked">The encoding that the user names; null to recognize it. A byte-order mark in the file
    /// overrides it.</param>
    /// <exception cref="ShellException">The file cannot be opened.</exception>
    /// <exception cref="BadLineException">The file does not begin with text.</exception>
    public static async Task<ImportSource> OpenAsync(
        string path, TextEncoding? asked, CancellationToken cancellationToken)
    {
        FileStream file = await TransferFile.OpenSeekableAsync(path, cancellationToken);
        var source = new ImportSource(file, asked);
        try
        {
            await source.RecognizeAsync(cancellationToken);
            return source;
        }
        catch
        {
            await source.DisposeAsync();
            throw;
        }
    }

    /// <summary>Opens the text from its start, in UTF-8. Only the stream that was opened last may be read.</summary>
    public Stream OpenText()
    {
        Stream bytes = OpenBytes();
        if (_encoding is { Encoding: null }) return bytes;
        if (_encoding is null or { IsUtf8: true }) return new TextStream(bytes, _endsLinesWithCr, Describe);
        Stream text = Encoding.CreateTranscodingStream(bytes, _encoding.Encoding!, new UTF8Encoding(false));
        return new TextStream(text, _endsLinesWithCr, Describe, TextEncoding.Substitute);
    }

    public ValueTask DisposeAsync() => _file.DisposeAsync();

    private async Task RecognizeAsync(CancellationToken cancellationToken)
    {
        byte[] start = await ReadStartAsync(OpenBytes(), 8, cancellationToken);
        _isCompressed = start is [0x1F, 0x8B, ..];
        _container = start switch
        {
            [(byte)'P', (byte)'K', 3, 4, ..] => "a zip archive, like an Excel workbook; unpack it, or save it as CSV",
            [(byte)'B', (byte)'Z', (byte)'h', ..] => "compressed by bzip2; unpack it",
            [0xFD, (byte)'7', (byte)'z', (byte)'X', (byte)'Z', ..] => "compressed by xz; unpack it",
            [0x28, 0xB5, 0x2F, 0xFD, ..] => "compressed by zstd; unpack it",
            [0x04, 0x22, 0x4D, 0x18, ..] => "compressed by lz4; unpack it",
            [(byte)'7', (byte)'z', 0xBC, 0xAF, ..] => "a 7z archive; unpack it",
            _ => null,
        };
        if (_isCompressed) start = await ReadStartAsync(OpenBytes(), 8, cancellationToken);
        _encoding = _asked is { Encoding: null } ? _asked : TextEncoding.Marked(start) ?? _asked;
        Head = await ReadStartAsync(OpenText(), HeadBytes, cancellationToken);
        _endsLinesWithCr = Head.Span.Contains((byte)'\r') && !Head.Span.Contains((byte)'\n');
        if (_endsLinesWithCr) Head = await ReadStartAsync(OpenText(), HeadBytes, cancellationToken);
    }

    private Stream OpenBytes()
    {
        _file.Position = 0;
        return _isCompressed ? new UnpackedStream(_file) : new Borrowed(_file);
    }

    private static async Task<byte[]> ReadStartAsync(Stream stream, int maxBytes, CancellationToken cancellationToken)
    {
        await using (stream)
        {
            byte[] start = new byte[maxBytes];
            int length = await stream.ReadAtLeastAsync(start, maxBytes, throwOnEndOfStream: false, cancellationToken);
            return start[..length];
        }
    }

    /// <summary>Says why a byte is not text, and what the user can do.</summary>
    private string Describe(byte value, long place)
    {
        if (_container is not null) return $"the file is not text: it is {_container}, and import the result";
        if (_encoding is { IsUtf8: false }) return $"these bytes form no text in {_encoding.Name}; the file is "
            + "damaged, or has another encoding: name it, as in --encoding windows-1252";
        string problem = value == 0
            ? $"byte {place} is zero, which is not valid in text; if the file is in UTF-16, use --encoding utf-16le"
            : $"byte {place}, \\x{value:x2}, is not UTF-8; to store the text in UTF-8, name the file's encoding, as in "
                + "--encoding windows-1252";
        return $"{problem}; to store the bytes of a tsv file as they are, add --encoding bytes";
    }

    /// <summary>Wraps the file's stream. Disposing the wrapper leaves the file open.</summary>
    private sealed class Borrowed(Stream file) : ReadOnlyStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            file.ReadAsync(buffer, cancellationToken);
    }
}
