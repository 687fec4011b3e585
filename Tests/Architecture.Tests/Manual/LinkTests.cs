using System.IO.Enumeration;
using System.Text.RegularExpressions;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Checks that whatever points into the manual or out of it leads somewhere.</summary>
public sealed partial class LinkTests
{
    /// <summary>Folders that builds, editors and local runs make.</summary>
    private static readonly string[] NotSources =
        [".git", ".vs", "bin", "obj", "data", "run", "TestResults", "node_modules"];

    private static readonly string[] Files =
    [
        .. new FileSystemEnumerable<string>(Repository.Root, (ref entry) => RelativeOf(entry.ToFullPath()),
            new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint })
        {
            ShouldIncludePredicate = (ref entry) => !entry.IsDirectory && entry.Length < 1 << 20,
            ShouldRecursePredicate = (ref entry) => !NotSources.Contains(entry.FileName.ToString()),
        },
    ];

    private static IEnumerable<string> Pages => Files.Where(file => Path.GetExtension(file) == ".md");

    [Fact]
    public void Every_relative_link_leads_to_a_file_and_to_a_heading_that_exist()
    {
        (string Page, string Link)[] links = [.. Pages.SelectMany(page => new Page(page).Links
            .Where(link => !link.Contains("://", StringComparison.Ordinal)).Select(link => (page, link)))];
        Assert.True(links.Length > 100, $"only {links.Length} links are found");
        AssertNone(links.Where(found => found.Link == "" || !Exists(Resolve(found.Page, found.Link)))
            .Select(found => $"{found.Page} links to '{found.Link}'"));
    }

    [Fact]
    public void Every_page_that_code_scripts_or_texts_name_exists()
    {
        (string File, string Page)[] mentions = [.. Files.SelectMany(file =>
            PagePath().Matches(File.ReadAllText(Repository.PathOf(file))).Select(match => (file, match.Value)))];
        Assert.Contains(mentions, mention => Path.GetExtension(mention.File) == ".cs");
        AssertNone(mentions.Where(mention => !Exists(mention.Page))
            .Select(mention => $"{mention.File} names {mention.Page}"));
    }

    [Fact]
    public void The_table_of_contents_lists_every_page_of_the_manual()
    {
        const string Contents = "docs/README.md";
        IEnumerable<string> listed = new Page(Contents).Links.Select(link => Resolve(Contents, link)).Append(Contents);
        AssertNone(Pages.Where(page => page.StartsWith("docs/", StringComparison.Ordinal)).Except(listed)
            .Select(page => $"{Contents} lacks {page}"));
    }

    [Theory]
    [InlineData("See docs/operate/security.md#tokens.", "docs/operate/security.md#tokens")]
    [InlineData("<c>PROTOCOLS.md#how-calls-queue</c>", "PROTOCOLS.md#how-calls-queue")]
    [InlineData("https://example.org/docs/page.md", "")]
    public void A_text_names_a_page_with_its_heading(string text, string page) =>
        Assert.Equal(page, PagePath().Match(text).Value);

    [Theory]
    [InlineData("../README.md#limits", true)]
    [InlineData("#the-manual", true)]
    [InlineData("../samples", true)]
    [InlineData("../README.md#no-such-heading", false)]
    [InlineData("no-such-page.md", false)]
    public void A_link_needs_its_file_and_its_heading(string link, bool exists) =>
        Assert.Equal(exists, Exists(Resolve("docs/README.md", link)));

    /// <summary>The target of a link, relative to the repository's root.</summary>
    private static string Resolve(string page, string link) => link.StartsWith('#')
        ? page + link
        : RelativeOf(Path.GetFullPath(link, Path.GetDirectoryName(Repository.PathOf(page))!));

    private static bool Exists(string target)
    {
        string[] parts = target.Split('#');
        return Path.Exists(Repository.PathOf(parts[0]))
            && (parts.Length == 1 || new Page(parts[0]).Anchors.Contains(parts[1]));
    }

    private static string RelativeOf(string path) => Path.GetRelativePath(Repository.Root, path).Replace('\\', '/');

    private static void AssertNone(IEnumerable<string> problems)
    {
        string text = string.Join(Environment.NewLine, problems);
        Assert.True(text == "", text);
    }

    // The lookbehind skips the addresses of other projects' manuals.
    [GeneratedRegex(
        @"(?<!\w/)\b(?:docs/[\w/-]+|ARCHITECTURE|FORMATS|MAINTAINING|PROTOCOLS|TESTING|Bench/README)\.md(?:#[\w-]+)?")]
    private static partial Regex PagePath();
}
