using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>A namespace tells the project. Only a name that applications use may lie in another one.</summary>
public sealed partial class NamespaceTests
{
    [Fact]
    public void A_file_without_public_types_is_in_the_namespace_of_its_project() => Assert.Empty(
        from project in Repository.Projects()
        where project != "Bench"
        let own = NamespaceOf(project)
        from file in Repository.Sources(Repository.FolderOf(project))
        let text = File.ReadAllText(file)
        let declared = Declaration().Match(text)
        where declared.Success && declared.Groups[1].Value != own && !PublicType().IsMatch(text)
        select $"{file} is not in {own}");

    private static string NamespaceOf(string project)
    {
        // The sources of a migration add to the classes of its package.
        if (project.StartsWith("Migration.", StringComparison.Ordinal)) return "Orleans.Raft.Migration";
        XElement? named = XDocument.Load(Repository.FileOf(project)).Descendants("RootNamespace").FirstOrDefault();
        return named?.Value ?? $"Orleans.Raft.{project}";
    }

    [GeneratedRegex(@"^namespace ([\w.]+);", RegexOptions.Multiline)]
    private static partial Regex Declaration();

    [GeneratedRegex("^public ", RegexOptions.Multiline)]
    private static partial Regex PublicType();
}
