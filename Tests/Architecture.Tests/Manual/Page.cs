using System.Text.RegularExpressions;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>A Markdown file of the repository.</summary>
/// <param name="path">Relative to the repository's root.</param>
internal sealed partial class Page(string path)
{
    private readonly string _text = File.ReadAllText(Repository.PathOf(path)).ReplaceLineEndings("\n");

    private string Prose => Fence().Replace(_text, "");

    /// <summary>The targets of all links, as they are written.</summary>
    public IEnumerable<string> Links =>
        Link().Matches(InBackticks().Replace(Prose, "code")).Select(link => link.Groups[1].Value);

    /// <summary>The names by which links reach the headings, formed as on GitHub.</summary>
    public IEnumerable<string> Anchors => Heading().Matches(Prose)
        .Select(heading => NotInAnchor().Replace(heading.Groups[1].Value.ToLowerInvariant(), "").Replace(' ', '-'));

    public IEnumerable<Table> Tables => TableText().Matches(Prose).Select(table =>
    {
        string[][] rows = [.. table.Value.TrimEnd().Split('\n').Select(CellsOf)];
        Match? heading = Heading().Matches(Prose[..table.Index]).LastOrDefault();
        return new Table(heading?.Groups[1].Value ?? "", rows[0], rows[2..]);
    });

    public IEnumerable<string> Examples(string language) => Fence().Matches(_text)
        .Where(fence => fence.Groups[1].Value == language).Select(fence => fence.Groups[2].Value);

    public static IEnumerable<string> Quoted(string cell) =>
        InBackticks().Matches(cell).Select(match => match.Groups[1].Value);

    private static string[] CellsOf(string row) =>
        [.. CellBorder().Split(row)[1..^1].Select(cell => cell.Trim().Replace(@"\|", "|", StringComparison.Ordinal))];

    [GeneratedRegex(@"^ *```(\w*)\n(.*?)^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Fence();

    [GeneratedRegex(@"\]\(([^)\s]*)\)")]
    private static partial Regex Link();

    [GeneratedRegex("^#+ (.+)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w\- ]")]
    private static partial Regex NotInAnchor();

    [GeneratedRegex(@"^\|.*\n\|---.*\n(?:\|.*\n)+", RegexOptions.Multiline)]
    private static partial Regex TableText();

    [GeneratedRegex(@"(?<!\\)\|")]
    private static partial Regex CellBorder();

    [GeneratedRegex("`([^`\n]+)`")]
    private static partial Regex InBackticks();

    /// <param name="Section">The last heading before the table.</param>
    internal sealed record Table(string Section, string[] Header, string[][] Rows)
    {
        /// <summary>What the first column has in backticks.</summary>
        public IEnumerable<string> Names => Rows.SelectMany(row => Quoted(row[0]));

        /// <summary>Fails unless the manual lists each name of the code once, and no other.</summary>
        public static void AssertSame(IEnumerable<string> inCode, IEnumerable<string> listed, string place)
        {
            string[] code = [.. inCode], manual = [.. listed];
            Assert.NotEmpty(code);
            string[] problems =
            [
                .. code.Except(manual).Select(name => $"{place} lacks `{name}`."),
                .. manual.Except(code).Select(name => $"{place} has `{name}`, but the code does not."),
                .. manual.CountBy(name => name).Where(name => name.Value > 1)
                    .Select(name => $"{place} has `{name.Key}` more than once."),
            ];
            Assert.True(problems.Length == 0, string.Join(Environment.NewLine, problems));
        }
    }
}
