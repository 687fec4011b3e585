namespace Orleans.Raft.Shell;

/// <summary>Reads the rows of a text one after the other.</summary>
internal interface IRowReader : IDisposable
{
    /// <summary>The 1-based number of the line on which the most recently read row ends.</summary>
    long LineNumber { get; }

    /// <returns>Null after the last row.</returns>
    /// <exception cref="BadLineException">The next line is not a valid row.</exception>
    ValueTask<TransferRow?> ReadAsync(CancellationToken cancellationToken);
}

/// <summary>Reads one row per line. Blank lines are skipped.</summary>
internal sealed class LineRowReader(Stream text, ITransferFormat format) : IRowReader
{
    private readonly LineReader _lines = new(text, TransferFormats.LineMaxBytes);

    public long LineNumber => _lines.LineNumber;

    public async ValueTask<TransferRow?> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            LineRead line = await _lines.ReadAsync(cancellationToken);
            if (line.Kind == LineKind.End) return null;
            if (line.Kind == LineKind.TooLong)
                throw new BadLineException($"the line is longer than {TransferFormats.LineMaxBytes} bytes");
            if (!IsBlank(line.Bytes.Span)) return format.Parse(line.Bytes.Span);
        }
    }

    public void Dispose() => text.Dispose();

    /// <summary>Whether a line holds only blanks, or only tabs: spreadsheets write an empty row as tabs. A blank
    /// followed by a tab is a row whose key is that blank.</summary>
    private static bool IsBlank(ReadOnlySpan<byte> line) =>
        !line.ContainsAnyExcept(" \r"u8) || !line.ContainsAnyExcept("\t\r"u8);
}
