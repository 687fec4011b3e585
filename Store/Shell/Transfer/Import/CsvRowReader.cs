using System.Globalization;
using System.Text;
using CsvHelper;
using CsvHelper.Configuration;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>Reads rows as spreadsheets save them, with a header that names the columns, and with quotes where they are
/// needed.</summary>
internal sealed class CsvRowReader : IRowReader
{
    private readonly TextReader _text;
    private readonly CsvParser _parser;
    private readonly int _linesAbove;
    private string[]? _columns;
    private long _firstLine = 1; // The first line of the row that is being read.

    /// <param name="header">Null if none was found. The first read then fails, unless there are only rows.</param>
    /// <param name="hasOnlyRows">Whether the text has no header, but the columns and tabs of a tsv file.</param>
    public CsvRowReader(TextReader text, CsvHeader? header, bool hasOnlyRows = false)
    {
        if (hasOnlyRows) _columns = ["key", "value", "cf"];
        _linesAbove = header?.LinesAbove ?? 0;
        var configuration = new CsvConfiguration(CultureInfo.InvariantCulture)
        {
            Delimiter = (header?.Delimiter ?? (hasOnlyRows ? '\t' : ',')).ToString(),
            TrimOptions = header is { HasBlanks: true } ? TrimOptions.Trim : TrimOptions.None,
            MaxFieldSize = TransferFormats.LineMaxBytes,
            BadDataFound = _ => throw new BadLineException(
                "a quote is not closed, or text is outside quotes; write \"a \"\"b\"\" c\" for: a \"b\" c", _firstLine),
        };
        _text = text;
        _parser = new CsvParser(_text, configuration);
    }

    public long LineNumber => _linesAbove + _parser.RawRow;

    public async ValueTask<TransferRow?> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            _columns ??= await ReadHeaderAsync();
            string[]? fields;
            do
            {
                cancellationToken.ThrowIfCancellationRequested();
                fields = await ReadFieldsAsync();
            }
            while (fields is not null && IsBlank(fields));
            return fields is null ? null : RowOf(fields);
        }
        catch (MaxFieldSizeException)
        {
            throw new BadLineException(
                $"a column is longer than {TransferFormats.LineMaxBytes} characters; a quote may not be closed",
                _firstLine);
        }
    }

    public void Dispose() => _parser.Dispose();

    /// <summary>Whether a row is empty. Spreadsheets save an empty row as a line of separators.</summary>
    private static bool IsBlank(string[] fields) =>
        fields.All(field => field.Length == 0) || (fields is [var only] && string.IsNullOrWhiteSpace(only));

    private async ValueTask<string[]?> ReadFieldsAsync()
    {
        _firstLine = LineNumber + 1;
        if (!await _parser.ReadAsync()) return null;
        return _parser.RawRecord.Contains('\0') ? throw new BadLineException(TextEncoding.ZeroProblem) : _parser.Record;
    }

    private async Task<string[]> ReadHeaderAsync()
    {
        // A title need not follow the rules for quotes, so the parser must not see it.
        for (int skipped = 0; skipped < _linesAbove; skipped++) await _text.ReadLineAsync();
        string[] fields = await ReadFieldsAsync() ?? [];
        int count = Array.FindLastIndex(fields, field => field.Length > 0) + 1;
        string[] names = [.. fields.Take(count).Select(CsvHeader.NameOf)];
        if (!names.Contains("key") || !names.Contains("value"))
            throw new BadLineException("the first line must name the columns, as in key,value or key;value");
        foreach (string name in names)
        {
            if (name is not ("key" or "value" or "cf"))
                throw new BadLineException($"unknown column '{name}'; known are key, value and cf");
            if (names.Count(other => other == name) > 1) throw new BadLineException($"two columns are named '{name}'");
        }
        return names;
    }

    private TransferRow RowOf(string[] fields)
    {
        if (fields.Skip(_columns!.Length).Any(field => field.Length > 0))
            throw new BadLineException("more columns than the first line names; put quotes "
                + "around a value that holds the separator");
        byte[] family = Field("cf") ?? [];
        if (family.Length == 0) family = "default"u8.ToArray();
        if (!Families.TryParse(family, out ColumnFamily parsed))
            throw new BadLineException($"'{ByteText.Escape(family)}' is not a column family; use {Families.Names}");
        return new TransferRow(parsed, Field("key") ?? throw new BadLineException("no key"),
            Field("value") ?? throw new BadLineException("no value"));

        byte[]? Field(string name)
        {
            int column = Array.IndexOf(_columns, name);
            return column >= 0 && column < fields.Length ? Encoding.UTF8.GetBytes(fields[column]) : null;
        }
    }
}
