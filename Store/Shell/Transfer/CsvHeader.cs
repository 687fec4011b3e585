using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>The line of a spreadsheet's file that names the columns.</summary>
/// <param name="LinesAbove">How many lines come before it: titles, blank lines, and Excel's <c>sep=;</c>.</param>
/// <param name="Titles">How many of those lines hold text that is skipped.</param>
/// <param name="HasBlanks">Whether there are blanks beside the separators.</param>
internal sealed record CsvHeader(char Delimiter, int LinesAbove, int Titles, bool HasBlanks)
{
    public const int MaxTitles = 20;

    private const string Delimiters = ",;\t";

    /// <summary>The prefix of Excel's optional line that declares the separator.</summary>
    private const string SeparatorLine = "sep=";

    /// <summary>Looks for the header at the beginning of a text; null if there is none.</summary>
    public static CsvHeader? Find(string head)
    {
        string delimiters = Delimiters;
        int above = 0, titles = 0;
        bool hasTabRow = false;
        foreach (string line in head.Split(["\r\n", "\r", "\n"], StringSplitOptions.None))
        {
            foreach (char delimiter in delimiters)
            {
                if (!NamesKeyAndValue(line.Split(delimiter))) continue;
                // Below a row of a tsv file, the words key and value are data.
                return hasTabRow ? null
                    : new CsvHeader(delimiter, above, titles, line.Contains($"{delimiter} ", StringComparison.Ordinal));
            }
            if (line.Length == SeparatorLine.Length + 1 && line.StartsWith(SeparatorLine, StringComparison.Ordinal))
                delimiters = line[^1..];
            else if (line.AsSpan().ContainsAnyExcept($" {delimiters}") && ++titles > MaxTitles) return null;
            hasTabRow |= line.Split('\t', StringSplitOptions.RemoveEmptyEntries).Length > 1;
            above++;
        }
        return null;
    }

    /// <summary>The number of the first line with text, if it has tabs between quoted fields; else null.</summary>
    public static int? FindQuotedRow(string head)
    {
        string[] lines = head.Split(["\r\n", "\r", "\n"], StringSplitOptions.None);
        int first = Array.FindIndex(lines, line => !string.IsNullOrWhiteSpace(line));
        return first >= 0 && lines[first].Split('\t') is [['"', .., '"'], ['"', ..], ..] ? first + 1 : null;
    }

    /// <summary>Whether <see cref="FindQuotedRow"/> would find this row.</summary>
    public static bool LooksQuoted(in TransferRow row) =>
        row.Key.Span is [(byte)'"', .., (byte)'"'] && row.Value.Span is [(byte)'"', ..];

    public static string NameOf(string column) => column.Trim().ToLowerInvariant();

    public static bool NamesKeyAndValue(in TransferRow row) =>
        NamesKeyAndValue([Encoding.UTF8.GetString(row.Key.Span), Encoding.UTF8.GetString(row.Value.Span)]);

    private static bool NamesKeyAndValue(string[] cells)
    {
        string[] names = [.. cells.Select(cell => NameOf(cell.Trim().Trim('"')))];
        return names.Contains("key") && names.Contains("value");
    }
}
