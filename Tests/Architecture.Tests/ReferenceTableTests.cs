using System.Xml.Linq;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Enforces the table in ARCHITECTURE.md that says which project may reference which.</summary>
public class ReferenceTableTests
{
    private static readonly Dictionary<string, string[]> Allowed = new()
    {
        ["Raft"] = [],
        ["Storage"] = ["Raft"],
        ["Storage.PostgreSql"] = ["Storage", "Npgsql"],
        ["KeyValue"] = ["Raft"],
        ["Node"] = ["KeyValue", "Storage"],
        ["KeyValue.RocksDb"] = ["Node"],
        ["Backups"] = ["KeyValue", "Storage"],
        ["Backups.S3"] = ["Backups"],
        ["Backups.Azure"] = ["Backups"],
        ["Shell"] = ["Backups", "Extensions", "KeyValue"],
        ["Web"] = ["Backups", "DataProtection", "Extensions"],
        ["DataProtection"] = ["Extensions"],
        ["CommandLine"] = [],
        ["Embedded.Library"] = ["KeyValue.RocksDb", "Node", "Storage"],
        ["Embedded"] = ["Embedded.Library", "Shell", "Web", "CommandLine"],
        ["Analyzers"] = [],
        ["Grains.Interfaces"] = ["Analyzers", "KeyValue", "Microsoft.Orleans.Sdk"],
        ["Grains"] = ["Node", "Common", "Grains.Interfaces", "Microsoft.Orleans.Sdk",
            "Microsoft.Orleans.Server",
            "Microsoft.Orleans.Dashboard.Abstractions"],
        ["Common"] = ["Grains.Interfaces", "Extensions", "KeyValue", "Microsoft.Orleans.Core"],
        ["Extensions"] = ["KeyValue"],
        ["States"] = ["Common", "Extensions", "Backups", "Microsoft.Orleans.Transactions"],
        ["Server"] = ["Grains", "States", "Common", "Extensions", "Backups", "KeyValue.RocksDb",
            "Microsoft.Orleans.Sdk", "Microsoft.Orleans.Reminders", "Microsoft.Orleans.Transactions"],
        ["Silo"] = ["Server", "Grains", "Web", "Backups.S3", "Backups.Azure", "Storage", "Storage.PostgreSql", "CommandLine",
            "Microsoft.Orleans.Server",
            "Microsoft.Orleans.Clustering.AdoNet", "Microsoft.Orleans.Persistence.AdoNet", "Npgsql"],
        ["Testing.Library"] = ["Server", "Client.Library", "Microsoft.Orleans.TestingHost"],
        ["Streaming"] =
            ["Extensions", "Grains.Interfaces", "Common", "Microsoft.Orleans.Sdk", "Microsoft.Orleans.Streaming"],
        ["Journaling"] = ["Server", "Microsoft.Orleans.Journaling", "Microsoft.Orleans.DurableJobs"],
        ["EventSourcing"] = ["Server", "Microsoft.Orleans.EventSourcing"],
        ["Migration"] = ["Server"],
        ["Migration.Azure"] = ["Migration"],
        ["Migration.Redis"] = ["Migration"],
        ["Aspire.Library"] = [],
        ["Client"] = ["Client.Library", "Shell", "Backups.S3", "Backups.Azure", "CommandLine",
            "Microsoft.Orleans.Clustering.AdoNet", "Npgsql"],
        ["Client.Library"] = ["Grains.Interfaces", "KeyValue", "Common", "Extensions", "Microsoft.Orleans.Client",
            "Microsoft.Extensions.Diagnostics.HealthChecks"],
    };

    /// <summary>What each package brings to all its users, besides Orleans and Microsoft.Extensions.</summary>
    private static readonly Dictionary<string, string[]> Brought = new()
    {
        ["KeyValue.RocksDb"] = ["K4os.Compression.LZ4", "RocksDB"],
        ["Backups"] = ["ZstdSharp.Port"],
        ["Backups.S3"] = ["AWSSDK.S3", "AWSSDK.SecurityToken", "AWSSDK.SSO", "AWSSDK.SSOOIDC"],
        ["Backups.Azure"] = ["Azure.Identity", "Azure.Storage.Blobs"],
        ["Extensions"] = ["DistributedLock.Core"],
        ["Web"] = ["OpenTelemetry.Exporter.Prometheus.AspNetCore"],
        ["Migration.Azure"] = ["Azure.Data.Tables", "Azure.Storage.Blobs"],
        ["Migration.Redis"] = ["StackExchange.Redis"],
        ["Aspire.Library"] = ["Aspire.Hosting.Orleans"],
    };

    public static TheoryData<string> Projects => [.. Allowed.Keys];

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_project_references_only_what_the_table_allows(string project)
    {
        string[] references = [.. References(project)
            .Where(r => IsOurs(r) || r.StartsWith("Microsoft.Orleans", StringComparison.Ordinal) || r == "Npgsql")];
        Assert.All(references, reference => Assert.Contains(reference, Allowed[project]));
    }

    [Theory]
    [InlineData("Raft")]
    [InlineData("Storage")]
    [InlineData("Storage.PostgreSql")]
    [InlineData("KeyValue")]
    [InlineData("Node")]
    [InlineData("Shell")]
    [InlineData("Embedded")]
    [InlineData("Embedded.Library")]
    public void A_built_assembly_references_only_what_the_table_allows(string project)
    {
        string assembly = project == "Raft" ? "Orleans.Raft.Core" : $"Orleans.Raft.{project}";
        string[] allowed = [.. Closure(project).Select(r => r == "Raft" ? "Orleans.Raft.Core" : $"Orleans.Raft.{r}")];
        string[] references = [.. System.Reflection.Assembly.Load(assembly).GetReferencedAssemblies()
            .Select(r => r.Name!).Where(r => r.StartsWith("Orleans", StringComparison.Ordinal))];
        Assert.All(references, reference => Assert.Contains(reference, allowed));
    }

    [Theory]
    [InlineData("Client")]
    [InlineData("Client.Library")]
    [InlineData("Grains.Interfaces")]
    [InlineData("Streaming")]
    [InlineData("Web")]
    [InlineData("DataProtection")]
    [InlineData("Extensions")]
    [InlineData("KeyValue")]
    public void A_client_references_no_node(string project) => Assert.DoesNotContain("Node", Closure(project));

    [Fact]
    public void No_project_compiles_the_sources_of_another() => Assert.All(Allowed.Keys, project =>
        Assert.Empty(XDocument.Load(Repository.FileOf(project)).Descendants("Compile")));

    [Fact]
    public void A_package_brings_its_users_only_the_listed_libraries() => Assert.All(Allowed.Keys, project =>
    {
        XDocument file = XDocument.Load(Repository.FileOf(project));
        // A tool contains its libraries, and so has no dependencies.
        if (!file.Descendants("IsPackable").Any(one => one.Value == "true") || file.Descendants("PackAsTool").Any())
            return;
        Assert.Equal(Brought.GetValueOrDefault(project, []), file.Descendants("PackageReference")
            .Where(reference => reference.Attribute("PrivateAssets")?.Value != "all")
            .Select(reference => reference.Attribute("Include")!.Value)
            .Where(name => name.Split('.') is not ["Microsoft", "Orleans" or "Extensions", ..]));
    });

    [Fact]
    public void The_core_references_nothing_but_the_base_class_library()
    {
        var references = System.Reflection.Assembly.Load("Orleans.Raft.Core").GetReferencedAssemblies();
        Assert.All(references, reference => Assert.StartsWith("System", reference.Name));
    }

    [Fact]
    public void Every_top_level_project_is_in_the_table()
    {
        string[] known = [.. Allowed.Keys, "Bench"];
        Assert.All(Repository.Projects(), project => Assert.Contains(project, known));
    }

    [Fact]
    public void Every_project_has_a_readme()
    {
        Assert.All(Repository.ProjectFolders().Except(["Bench"]),
            project => Assert.True(File.Exists(Repository.PathOf($"{project}/README.md")),
                $"{project}/README.md is missing"));
    }

    [Fact]
    public void Every_package_has_a_readme_that_begins_with_its_name() => Assert.All(Allowed.Keys, project =>
    {
        XDocument file = XDocument.Load(Repository.FileOf(project));
        if (Property("IsPackable") != "true") return;
        string package = Property("PackageId") ?? Property("AssemblyName") ?? $"Orleans.Raft.{project}";
        Assert.Equal($"# {package}",
            File.ReadLines(Path.GetFullPath("../PACKAGE.md", Repository.FileOf(project))).First());

        string? Property(string name) => file.Descendants(name).FirstOrDefault()?.Value;
    });

    /// <summary>A project and everything that it may reference, directly or indirectly.</summary>
    private static HashSet<string> Closure(string project)
    {
        var closure = new HashSet<string>();
        var open = new Queue<string>(Allowed[project]);
        while (open.TryDequeue(out string? next))
        {
            if (!closure.Add(next) || !Allowed.TryGetValue(next, out string[]? further)) continue;
            foreach (string reference in further) open.Enqueue(reference);
        }
        return closure;
    }

    private static bool IsOurs(string reference) =>
        Allowed.ContainsKey(reference) || Repository.Projects().Contains(reference);

    private static IEnumerable<string> References(string project)
    {
        string path = Repository.FileOf(project);
        XDocument document = XDocument.Load(path);
        foreach (XElement element in document.Descendants())
        {
            if (element.Attribute("Include")?.Value is not { } include) continue;
            if (element.Name.LocalName == "ProjectReference")
                yield return Path.GetFileNameWithoutExtension(include.Replace('\\', '/'));
            if (element.Name.LocalName == "PackageReference") yield return include;
        }
    }
}
