using System.Diagnostics;
using System.IO.Compression;
using System.Xml.Linq;
using Orleans.Raft.Common;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Uses the packages as an application outside the repository does.</summary>
[Collection(DockerTests.Publishing)]
[Trait(Tier.Name, Tier.All)]
public sealed class PackageTests(PackageFeed feed) : IClassFixture<PackageFeed>
{
    private readonly int _siloPort = FreePort();
    private readonly int _gatewayPort = FreePort();
    private readonly int _seedPort = FreePort();

    [Fact]
    public void Only_the_documented_packages_and_their_dependencies_are_packed()
    {
        string[] products = ["Server", "Client", "Embedded", "Testing", "Aspire.Hosting", "Backups.S3", "Backups.Azure", "Tool",
            "Streaming", "Journaling", "EventSourcing", "Migration", "Migration.Azure", "Migration.Redis", "Web",
            "Templates"];
        IEnumerable<string> needed = products.SelectMany(name => WithDependencies($"Orleans.Raft.{name}")).Distinct();
        Assert.Equal(needed.Select(FileOf).Order(), PackageFiles().Order());
    }

    [Fact]
    public void Every_package_has_a_description_a_readme_a_licence_symbols_and_a_repository() =>
        Assert.All(Directory.GetFiles(feed.Packages, "*.nupkg"), file =>
        {
            ILookup<string, XElement> metadata = MetadataOf(file);
            Assert.Contains("Orleans", metadata["description"].Single().Value, StringComparison.Ordinal);
            Assert.Equal("README.md", metadata["readme"].Single().Value);
            Assert.Equal("MIT", metadata["license"].Single().Value);
            Assert.Equal(PackageFeed.RepositoryUrl, metadata["repository"].Single().Attribute("url")?.Value);
            using ZipArchive package = ZipFile.OpenRead(file);
            using var readme = new StreamReader(package.GetEntry("README.md")!.Open());
            // The tool's platform-specific packages add the platform to its name.
            Assert.StartsWith(readme.ReadLine()!, $"# {metadata["id"].Single().Value}", StringComparison.Ordinal);
            // The tool's main package has no code if there are platform-specific packages.
            if (package.Entries.All(entry => Path.GetExtension(entry.Name) != ".dll")) return;
            using ZipArchive symbols = ZipFile.OpenRead(Path.ChangeExtension(file, "snupkg"));
            Assert.Contains(symbols.Entries, entry => Path.GetExtension(entry.Name) == ".pdb");
        });

    [Theory]
    [InlineData("Caller", "Orleans.Raft.Shell", "Orleans.Raft.Grains", "Orleans.Raft.Server", "Orleans.Raft.Node",
        "Orleans.Raft.Storage", "System.CommandLine")]
    [InlineData("Alone", "Orleans.Raft.Shell", "Orleans.Core", "Npgsql", "System.CommandLine")]
    [InlineData("WorkerSilo", "Orleans.Raft.Shell", "Npgsql", "System.CommandLine")]
    public void An_application_gets_no_dependencies_meant_for_other_programs(
        string application, params string[] unwanted)
    {
        string[] files = Directory.GetFiles(Path.GetDirectoryName(feed.AssemblyOf(application))!, "*.dll");
        string[] assemblies = [.. files.Select(file => Path.GetFileNameWithoutExtension(file))];
        Assert.Contains("Orleans.Raft.KeyValue", assemblies);
        Assert.Empty(assemblies.Intersect(unwanted));
    }

    [Fact]
    public async Task Every_example_of_the_readme_compiles_with_the_packages_that_the_readme_names()
    {
        PackageUser[] examples = ReadmeExamples.Read(Path.Combine(ProgramFiles.Repository!, "README.md"));
        Assert.NotEmpty(examples);
        await feed.BuildAsync(examples);
        Assert.All(examples, example => Assert.True(File.Exists(feed.AssemblyOf(example.Name))));
    }

    [Fact]
    public async Task The_embedded_store_keeps_its_data_between_runs()
    {
        Assert.Equal("", await feed.RunAsync("dotnet", feed.AssemblyOf("Alone"), "first"));
        Assert.Equal("first", await feed.RunAsync("dotnet", feed.AssemblyOf("Alone"), "second"));
        // Without RocksDB's library, a new store would keep its rows in memory.
        Assert.True(File.Exists(Path.Combine(feed.Folder, "embedded", "node-1", "rows", "CURRENT")));
    }

    [Fact]
    public async Task A_one_line_silo_keeps_its_count_after_a_kill_and_serves_the_client_and_the_tool()
    {
        using (ProgramProcess first = StartSilo())
        {
            Assert.Equal("1", await CountAsync(first));
            first.Kill();
        }
        using ProgramProcess second = StartSilo();
        Assert.Equal("2", await CountAsync(second));
        await feed.RunAsync("dotnet", feed.AssemblyOf("Caller"), $"127.0.0.1:{_seedPort}");
        string gateway = $"127.0.0.1:{_gatewayPort}";
        Assert.Equal("hello\n", await feed.RunAsync(feed.Tool, "--gateways", gateway, "get", "greeting"));
        Assert.True(File.Exists(Path.Combine(feed.Folder, "data", "store", "rows", "CURRENT")));
    }

    [Fact]
    public void Every_dependency_on_Orleans_ends_before_its_next_major_version()
    {
        XElement[] orleans = [.. PackageFiles().SelectMany(file => MetadataOf(file)["dependency"])
            .Where(needed => needed.Attribute("id")!.Value.StartsWith("Microsoft.Orleans", StringComparison.Ordinal))];
        Assert.NotEmpty(orleans);
        // An alpha is needed in exactly its tested version.
        Assert.All(orleans, needed =>
            Assert.Matches(@"^\[[0-9.]+(-alpha\.\d+\]|, 11\.0\.0-a\))$", needed.Attribute("version")!.Value));
    }

    [Fact]
    public void No_package_depends_on_a_database_driver_or_on_ADO_NET() => Assert.DoesNotContain(
        PackageFiles().SelectMany(file => MetadataOf(file)["dependency"]).Select(one => one.Attribute("id")!.Value),
        id => id == "Npgsql" || id.EndsWith(".AdoNet", StringComparison.Ordinal));

    [Fact]
    public void The_installed_tool_has_the_notices_of_the_libraries_that_it_contains() => Assert.Single(
        Directory.GetFiles(Path.GetDirectoryName(feed.Tool)!, "THIRD-PARTY-NOTICES.txt", SearchOption.AllDirectories));

    [Fact]
    public async Task A_project_sees_its_own_files_in_the_data_directory_and_none_of_the_stores()
    {
        string project = Path.GetFullPath(Path.Combine(feed.AssemblyOf("WebSilo"), "../../../.."));
        string[] files =
        [
            "prices.json", "silo.json", "silo.state", "store/lock", "store/store", "store/log/00000001.log",
            "seed/a~1/log/00000002.log.tmp", "store/snapshots/g1-r1-5-1-0000abcd.snap",
            "store/rows/000012.sst", "store/rows/000013.log", "store/rows/CURRENT", "store/rows/MANIFEST-000009",
            "store/rows/000014.values",
        ];
        foreach (string file in files.Select(name => Path.Combine(project, "data", name)))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            await File.WriteAllTextAsync(file, "");
        }
        string items = await feed.RunAsync("dotnet", "msbuild", project, "-getItem:Content,None");
        Assert.Equal(["prices.json"], files.Where(name => items.Contains($"data/{name}", StringComparison.Ordinal)));
    }

    private ProgramProcess StartSilo()
    {
        ProcessStartInfo start = ProgramFiles.Command(feed.AssemblyOf("WebSilo"), ["--urls", "http://127.0.0.1:0"]);
        start.WorkingDirectory = feed.Folder;
        // This is what `dotnet run` sets for a web project.
        start.Environment["ASPNETCORE_ENVIRONMENT"] = "Development";
        start.Environment["OrleansRaft__SiloPort"] = $"{_siloPort}";
        start.Environment["OrleansRaft__GatewayPort"] = $"{_gatewayPort}";
        start.Environment["OrleansRaft__SeedPort"] = $"{_seedPort}";
        LifeLine.Tie(start);
        return ProgramProcess.Start(start);
    }

    /// <summary>Waits until the silo's web server listens, and adds one to a counter.</summary>
    private static async Task<string> CountAsync(ProgramProcess silo)
    {
        string[] line;
        do line = (await silo.ReadLineAsync()).Split("Now listening on: ");
        while (line.Length == 1);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using HttpResponseMessage response = await http.PostAsync(new Uri($"{line[1]}/counters/a"), content: null);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }

    /// <summary>
    /// When dotnet pack also builds, it adds the tool's platform-specific packages. This list omits them.
    /// </summary>
    private IEnumerable<string> PackageFiles() => Directory.GetFiles(feed.Packages, "*.nupkg").Where(file =>
        MetadataOf(file)["packageType"].All(type => type.Attribute("name")!.Value != "DotnetToolRidPackage"));

    private string FileOf(string package) => Path.Combine(feed.Packages, $"{package}.{feed.Version}.nupkg");

    private IEnumerable<string> WithDependencies(string package) => MetadataOf(FileOf(package))["dependency"]
        .Select(dependency => dependency.Attribute("id")!.Value)
        .Where(id => id.StartsWith("Orleans.Raft.", StringComparison.Ordinal))
        .SelectMany(WithDependencies).Append(package);

    private static ILookup<string, XElement> MetadataOf(string file)
    {
        using ZipArchive package = ZipFile.OpenRead(file);
        using Stream specification = package.Entries.Single(entry => Path.GetExtension(entry.Name) == ".nuspec").Open();
        return XDocument.Load(specification).Descendants().ToLookup(element => element.Name.LocalName);
    }
}
