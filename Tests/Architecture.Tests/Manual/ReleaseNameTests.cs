using System.Text.RegularExpressions;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Keeps the history of releases out of the manual. That history belongs in the changelog.</summary>
public sealed partial class ReleaseNameTests
{
    [Fact]
    public void No_page_names_a_release_before_the_previous_one()
    {
        string[] older = [.. Heading().Matches(File.ReadAllText(Repository.PathOf("CHANGELOG.md")))
            .Select(heading => heading.Groups[1].Value).Skip(2)];
        Assert.Contains("0.1.0", older);
        Assert.Empty(Directory.GetFiles(Repository.PathOf("docs"), "*.md", SearchOption.AllDirectories)
            .Append(Repository.PathOf("README.md"))
            .SelectMany(page => Release().Matches(File.ReadAllText(page)).Select(release => release.Value)
                .Intersect(older).Select(release => $"{page} names {release}")));
    }

    [GeneratedRegex(@"^## (\d+\.\d+\.\d+)", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"(?<![\d.])\d+\.\d+\.\d+(?!\.?\d)")]
    private static partial Regex Release();
}
