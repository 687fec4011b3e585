using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Compares the picture in ARCHITECTURE.md with the projects and the solution.</summary>
public sealed partial class FloorPictureTests
{
    /// <summary>The projects in reading order, each with the name of its floor.</summary>
    private static readonly (string Floor, string Project)[] Picture =
    [
        .. Floor().Matches(string.Concat(new Page("ARCHITECTURE.md").Examples("text"))).SelectMany(floor =>
            Project().Matches(floor.Groups[2].Value).Select(project => (floor.Groups[1].Value, project.Value))),
    ];

    [Fact]
    public void The_picture_has_every_project() => Page.Table.AssertSame(
        Repository.Projects().Except(["Bench"]), Picture.Select(place => place.Project), "The picture of the floors");

    [Fact]
    public void A_project_uses_only_projects_below_it_or_to_its_right()
    {
        string[] order = [.. Picture.Select(place => place.Project)];
        Assert.All(order, (project, index) => Assert.Empty(
            XDocument.Load(Repository.FileOf(project)).Descendants("ProjectReference")
                .Select(reference => Path.GetFileNameWithoutExtension(reference.Attribute("Include")!.Value))
                .Except(order[(index + 1)..])));
    }

    [Fact]
    public void The_folders_of_the_solution_are_the_floors()
    {
        string solution = File.ReadAllText(Repository.PathOf("Orleans.Raft.sln"));
        Dictionary<string, string> names = SolutionItem().Matches(solution)
            .ToDictionary(item => item.Groups[2].Value, item => item.Groups[1].Value);
        IEnumerable<(string, string)> nested = Nesting().Matches(solution)
            .Select(pair => (names[pair.Groups[2].Value], names[pair.Groups[1].Value]));
        Assert.Empty(Picture.Except(nested));
    }

    [GeneratedRegex(@"^(\d \w+) +\|(.*\|(?:\n +\|.*\|)*)$", RegexOptions.Multiline)]
    private static partial Regex Floor();

    [GeneratedRegex(@"[A-Z][\w.]+")]
    private static partial Regex Project();

    [GeneratedRegex(@"= ""([^""]+)"", ""[^""]+"", ""(\{.+\})""")]
    private static partial Regex SolutionItem();

    [GeneratedRegex(@"(\{[\w-]+\}) = (\{[\w-]+\})")]
    private static partial Regex Nesting();
}
