using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>The formats of files that can be imported.</summary>
internal enum ImportFormat
{
    Tsv,
    Csv,
    Ndjson,
    Json,
}

internal static class ImportFormats
{
    public const string Help = """
        csv: as spreadsheets save it, with a first line that names the columns: key,value or key;value, and cf if
        wanted. Title lines above it are skipped. Text counts as it is, without escapes.
        json: an array of such objects, or objects alone, in lines as you like.
        What scan --json, get --json and a scan over HTTP print is read too. Versions are ignored.
        If a key comes twice, its last row wins, and a note says so.
        Without --format: .ndjson and .jsonl are ndjson; else the first line decides: with a tab it is tsv, with [ or {
        json, with the columns' names csv. A file named .csv that names the columns is csv, with tabs too.
        Any other file that begins with key<TAB>value needs --format: csv if that is a header, tsv if it is a row.
        So does one that begins with "a"<TAB>"b": csv removes the quotes, and tsv stores them.
        Blank lines are skipped; columns and names not listed here are refused.
        Text is UTF-8, or what its byte-order mark says; --encoding names another encoding, such as windows-1252 or
        utf-16le, and --encoding bytes takes any bytes of a tsv file as they are. Files of gzip are unpacked.
        The whole file is checked before its first row is written: one with a bad line changes nothing.
        """;

    /// <summary>The format that <c>--format</c> names.</summary>
    /// <exception cref="ShellException">There is no such format.</exception>
    public static ImportFormat Parse(Word word)
    {
        foreach (ImportFormat format in Enum.GetValues<ImportFormat>())
        {
            if (word.Equals(Encoding.ASCII.GetBytes(format.ToString().ToLowerInvariant()))) return format;
        }
        throw new ShellException("BadOption",
            $"--format is tsv, csv, ndjson or json, not {word.Quoted}; use one of them");
    }

    /// <summary>
    /// Finds the format of a file if the user names none. Exported files are always recognized, because either their
    /// lines contain a tab or their name ends with ndjson.
    /// </summary>
    public static ImportFormat Recognize(string path, ImportSource source)
    {
        if (source.IsCompressed && path.EndsWith(".gz", StringComparison.OrdinalIgnoreCase)) path = path[..^3];
        ReadOnlySpan<char> text = source.Head.AsSpan().TrimStart(" \r\n");
        if (TransferFormats.IsNamedNdjson(path))
        {
            return text.StartsWith('[') || text.StartsWith("{\"rows\"") || text.StartsWith("{\"stamp\"")
                ? ImportFormat.Json
                : ImportFormat.Ndjson;
        }
        ReadOnlySpan<char> line = text.IndexOfAny('\r', '\n') is >= 0 and var end ? text[..end] : text;
        string extension = Path.GetExtension(path).ToUpperInvariant();
        CsvHeader? header = CsvHeader.Find(source.Head);
        bool hasTab = line.Contains('\t');
        if (extension == ".CSV" && header is not null && (!hasTab || header.Delimiter == '\t')) return ImportFormat.Csv;
        if (line.IsEmpty || hasTab) return ImportFormat.Tsv;
        if (line.StartsWith('[') || line.StartsWith('{') || extension == ".JSON") return ImportFormat.Json;
        return header is not null || extension == ".CSV" ? ImportFormat.Csv : ImportFormat.Tsv;
    }

    public static IRowReader Open(ImportFormat format, ImportSource source)
    {
        TextReader text = source.OpenText();
        return format switch
        {
            ImportFormat.Tsv => new LineRowReader(text, new TsvFormat(), source.IsBytes),
            ImportFormat.Ndjson => new LineRowReader(text, new NdjsonFormat()),
            ImportFormat.Json => new JsonRowReader(text),
            ImportFormat.Csv when CsvHeader.Find(source.Head) is { } header => new CsvRowReader(text, header),
            ImportFormat.Csv =>
                new CsvRowReader(text, header: null, hasOnlyRows: CsvHeader.FindQuotedRow(source.Head) is not null),
            _ => throw new ArgumentOutOfRangeException(nameof(format), format, "no such format"),
        };
    }
}
