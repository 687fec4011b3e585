using System.Text;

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
/// <param name="isBytes">Whether each character stands for one byte. Only LF then ends a line.</param>
internal sealed class LineRowReader(TextReader text, ITransferFormat format, bool isBytes = false) : IRowReader
{
    private readonly StringBuilder _line = new();

    public long LineNumber { get; private set; }

    public ValueTask<TransferRow?> ReadAsync(CancellationToken cancellationToken)
    {
        while (ReadLine() is { } characters)
        {
            cancellationToken.ThrowIfCancellationRequested();
            ReadOnlySpan<byte> line = (isBytes ? Encoding.Latin1 : Encoding.UTF8).GetBytes(characters);
            if (LineNumber == 1 && line.StartsWith("\uFEFF"u8)) line = line[3..];
            if (!isBytes && line.Contains((byte)0)) throw new BadLineException(TextEncoding.ZeroProblem);
            if (!IsBlank(line)) return new(format.Parse(line));
        }
        return default;
    }

    public void Dispose() => text.Dispose();

    /// <summary>Whether a line holds only blanks, or only tabs: spreadsheets write an empty row as tabs. A blank
    /// followed by a tab is a row whose key is that blank.</summary>
    private static bool IsBlank(ReadOnlySpan<byte> line) =>
        !line.ContainsAnyExcept(" \r"u8) || !line.ContainsAnyExcept("\t\r"u8);

    /// <summary>Unlike <see cref="TextReader.ReadLine"/>, it holds no line of unlimited length in memory.</summary>
    private string? ReadLine()
    {
        if (text.Peek() < 0) return null;
        LineNumber++;
        _line.Clear();
        int next;
        while ((next = text.Read()) is not (-1 or '\n') && (next != '\r' || isBytes))
        {
            if (_line.Length == TransferFormats.LineMaxBytes)
                throw new BadLineException($"the line is longer than {TransferFormats.LineMaxBytes} bytes");
            _line.Append((char)next);
        }
        if (next == '\r' && text.Peek() == '\n') text.Read();
        return _line.ToString();
    }
}
