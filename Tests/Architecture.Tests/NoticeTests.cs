using System.IO.Enumeration;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Compares THIRD-PARTY-NOTICES.txt with the packages that the programs have restored.</summary>
public sealed partial class NoticeTests
{
    private static readonly string[] s_programs = ["Silo", "Client", "Embedded"];

    private readonly string _notices =
        File.ReadAllText(Repository.PathOf("THIRD-PARTY-NOTICES.txt")).ReplaceLineEndings("\n");

    private readonly Package[] _packages = [.. s_programs.SelectMany(PackagesOf)];

    [Fact]
    public void Every_library_in_a_program_has_a_notice_with_its_licence() => Assert.All(_packages, package =>
    {
        Match entry = Assert.Single(Entry().Matches(_notices), one => NamesOf(one).Any(package.Matches));
        string licence = entry.Groups["licence"].Value;
        Assert.Contains($"\n===== {licence} =====\n", _notices, StringComparison.Ordinal);
        XElement? declared = XDocument.Load(package.Specification).Descendants()
            .SingleOrDefault(element => element.Name.LocalName == "license");
        // Other packages bring a file or a link in place of a licence's name.
        if (declared?.Attribute("type")!.Value == "expression") Assert.Contains(licence, declared.Value.Split(" OR "));
    });

    [Fact]
    public void Every_notice_is_for_a_library_in_a_program() => Assert.All(
        Entry().Matches(_notices).SelectMany(NamesOf),
        name => Assert.Contains(_packages, package => package.Matches(name)));

    private static string[] NamesOf(Match entry) => entry.Groups["names"].Value.Split(' ');

    /// <summary>Leaves out packages without files for run time, such as analysers.</summary>
    private static IEnumerable<Package> PackagesOf(string program)
    {
        JsonNode assets = JsonNode.Parse(File.ReadAllText(Repository.PathOf($"{program}/obj/project.assets.json")))!;
        return from library in assets["targets"]!["net10.0"]!.AsObject()
               where (string?)library.Value!["type"] == "package"
                   && (HasFiles(library.Value["runtime"]) || HasFiles(library.Value["runtimeTargets"]))
               let folder = assets["packageFolders"]!.AsObject()
                   .Select(cache => Path.Combine(cache.Key, library.Key.ToLowerInvariant())).First(Directory.Exists)
               select new Package(library.Key.Split('/')[0], Directory.GetFiles(folder, "*.nuspec").Single());

        static bool HasFiles(JsonNode? files) =>
            files is not null && files.AsObject().Any(file => !file.Key.EndsWith("/_._", StringComparison.Ordinal));
    }

    [GeneratedRegex(@"^Packages: (?<names>.+)\nLicence: (?<licence>.+)\nCopyright ", RegexOptions.Multiline)]
    private static partial Regex Entry();

    private sealed record Package(string Name, string Specification)
    {
        public bool Matches(string pattern) => FileSystemName.MatchesSimpleExpression(pattern, Name);
    }
}
