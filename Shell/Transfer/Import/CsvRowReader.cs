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
    private const string Delimiters = ",;\t";

    /// <summary>The prefix of Excel's optional line that declares the separator, as in <c>sep=;</c>.</summary>
    private const string SeparatorLine = "sep=";

    private readonly CsvParser _parser;
    private string[]? _columns;
    private long _firstLine = 1; // The first line of the row that is being read.

    /// <param name="header">The first line. It shows what separates the columns, and whether there are blanks beside
    /// the separators.</param>
    public CsvRowReader(Stream text, ReadOnlySpan<byte> header)
    {
        char delimiter = DelimiterOf(header) ?? ',';
        bool hasBlanks = header.IndexOf([(byte)delimiter, (byte)' ']) >= 0;
        var configuration = new CsvConfiguration(CultureInfo.InvariantCulture)
        {
            Delimiter = delimiter.ToString(),
            TrimOptions = hasBlanks ? TrimOptions.Trim : TrimOptions.None,
            MaxFieldSize = TransferFormats.LineMaxBytes,
            BadDataFound = _ => throw new BadLineException(
                "a quote is not closed, or text is outside quotes; write \"a \"\"b\"\" c\" for: a \"b\" c", _firstLine),
        };
        _parser = new CsvParser(new StreamReader(text, Encoding.UTF8), configuration);
    }

    public long LineNumber => _parser.RawRow;

    /// <summary>The character that separates the columns of a header line; null if the line is not a header.</summary>
    public static char? DelimiterOf(ReadOnlySpan<byte> line)
    {
        string text = Encoding.UTF8.GetString(line).TrimEnd('\r');
        if (text.Length == SeparatorLine.Length + 1 && text.StartsWith(SeparatorLine, StringComparison.Ordinal))
            return text[^1];
        foreach (char delimiter in Delimiters)
        {
            string[] names = [.. text.Split(delimiter).Select(name => NameOf(name.Trim().Trim('"')))];
            if (names.Contains("key") && names.Contains("value")) return delimiter;
        }
        return null;
    }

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

    private static string NameOf(string column) => column.Trim().ToLowerInvariant();

    private async ValueTask<string[]?> ReadFieldsAsync()
    {
        _firstLine = _parser.RawRow + 1;
        return await _parser.ReadAsync() ? _parser.Record : null;
    }

    private async Task<string[]> ReadHeaderAsync()
    {
        string[] fields = await ReadFieldsAsync() ?? [];
        if (fields is [SeparatorLine, ..]) fields = await ReadFieldsAsync() ?? [];
        int count = Array.FindLastIndex(fields, field => field.Length > 0) + 1;
        string[] names = [.. fields.Take(count).Select(NameOf)];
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
