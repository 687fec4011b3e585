namespace Orleans.Raft.Shell;

/// <summary>Lays out tables for people. Cells are escaped and shortened.</summary>
internal static class TextTable
{
    private const int CellColumns = 40;

    private static readonly string[] s_units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

    public static string Size(long bytes)
    {
        (double size, int unit) = (bytes, 0);
        for (; size >= 1024 && unit < s_units.Length - 1; unit++) size /= 1024;
        return unit == 0 ? $"{bytes} B" : $"{size:0.0} {s_units[unit]}";
    }

    /// <param name="numbers">The columns that are aligned to the right.</param>
    public static IEnumerable<string> Lines(string[] header, int[] numbers, IEnumerable<string[]> rows)
    {
        string[][] cells = [.. rows.Prepend(header)
            .Select(row => Array.ConvertAll(row, cell => ScreenText.Fit(ScreenText.Escape(cell), CellColumns)))];
        int[] widths = [.. header.Select((_, column) => cells.Max(row => TextWidth.Of(row[column])))];
        return cells.Select(row => string.Join("  ", row.Select((cell, column) => numbers.Contains(column)
            ? ScreenText.Padding(cell, widths[column]) + cell
            : cell + ScreenText.Padding(cell, widths[column]))).TrimEnd());
    }

    /// <summary>Lays out columns of numbers, and then one of keys, which are escaped but not shortened.</summary>
    public static IEnumerable<string> LinesWithKeys(string[] header, IReadOnlyList<string[]> rows) =>
        Lines(header[..^1], [.. Enumerable.Range(0, header.Length)], rows.Select(row => row[..^1]))
            .Zip(rows.Prepend(header), (numbers, row) => $"{numbers}  {ScreenText.Escape(row[^1])}");
}
