using System.Text.RegularExpressions;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Keeps the table of reserved keys, the providers and FORMATS.md in agreement.</summary>
public sealed class ReservedKeyTests
{
    private static readonly string[] Table = [.. Regex.Matches(
        File.ReadAllText(Repository.PathOf("Store/Backups/Format/ReservedKeyTable.cs")),
        @"\(""([a-z-]+)/?"", Owner\.")
        .Select(row => row.Groups[1].Value)];

    [Fact]
    public void Every_reserved_key_in_the_code_is_in_the_table()
    {
        string[] used = [.. Repository.ProjectFolders().SelectMany(Repository.Sources)
            .SelectMany(file => Regex.Matches(File.ReadAllText(file),
                @"(?:""~orleans/|ProviderKeys\.Root(?:\}| \+ "")|ProviderKeys\.Prefix\(""|new GrainKeys\("")([a-z-]+)"))
            .Select(key => key.Groups[1].Value).Distinct()];
        Assert.Contains("grains", used);
        Assert.Empty(used.Except(Table));
    }

    [Fact]
    public void The_formats_list_the_keys_of_the_table()
    {
        IEnumerable<string> listed = File.ReadLines(Repository.PathOf("FORMATS.md"))
            .SkipWhile(line => !line.StartsWith("| below `~orleans/`", StringComparison.Ordinal)).Skip(2)
            .TakeWhile(line => line.StartsWith('|'))
            .SelectMany(line => Regex.Matches(line.Split('|')[1], "`([a-z-]+)[^`]*`"))
                .Select(key => key.Groups[1].Value);
        Assert.Equal(Table.Order(StringComparer.Ordinal), listed.Distinct().Order(StringComparer.Ordinal));
    }
}
