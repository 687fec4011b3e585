using System.Diagnostics;
using System.Reflection;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>A folder outside the repository with our packages, and new applications that are built from them.</summary>
public sealed class PackageFeed : IAsyncLifetime
{
    /// <summary>A git URL. If it is set, a fresh clone is built and packed instead of this build.</summary>
    private const string CloneVariable = "ORLEANS_RAFT_PACK_FROM";

    public const string RepositoryUrl = "https://git.example/orleans-raft";

    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(25);

    public string Folder { get; } = Directory.CreateTempSubdirectory("packages-").FullName;

    /// <summary>New for each run, so that no cache can hold an older package of this version.</summary>
    public string Version { get; } = $"{typeof(PackageFeed).Assembly.GetName().Version!.ToString(3)}-t{Guid.NewGuid():N}";

    public string Packages => Path.Combine(Folder, "packages");

    public string Tool => Path.Combine(Folder, "tools", "kv");

    private string Applications => Path.Combine(Folder, "applications");

    public string AssemblyOf(string application) =>
        Path.Combine(Applications, application, "bin", "Debug", "net10.0", $"{application}.dll");

    public async Task InitializeAsync()
    {
        await PackAsync();
        await BuildAsync(
            new PackageUser("WebSilo", "web", ["Server"], PackagePrograms.WebSilo),
            new PackageUser("WorkerSilo", "worker", ["Server"], PackagePrograms.WorkerSilo),
            new PackageUser("Caller", "worker", ["Client"], PackagePrograms.Caller),
            new PackageUser("Alone", "console", ["Embedded"], PackagePrograms.Alone));
        await RunAsync("dotnet", "tool", "install", "Orleans.Raft.Tool", "--version", Version, "--source", Packages,
            "--tool-path", Path.GetDirectoryName(Tool)!);
    }

    public Task DisposeAsync()
    {
        Directory.Delete(Folder, recursive: true);
        return Task.CompletedTask;
    }

    /// <summary>Runs a program in the folder and returns its output. The program must succeed.</summary>
    public async Task<string> RunAsync(string program, params string[] arguments)
    {
        using var process = ProgramProcess.Start(new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = Folder,
            Environment =
            {
                // The compiler is several times slower if it is not allowed to optimize its hot code.
                ["DOTNET_TC_CallCounting"] = "1",
                // An installed tool looks for the runtime in the system's folders and in DOTNET_ROOT.
                ["DOTNET_ROOT"] = Path.GetFullPath(Path.Combine(typeof(object).Assembly.Location, "../../../..")),
            },
        });
        (int exitCode, string output, string errors) = await process.EndAsync(Deadline);
        Assert.True(exitCode == 0, $"{program} {string.Join(' ', arguments)} ended with {exitCode}: {output}{errors}");
        return output;
    }

    internal async Task PackAsync()
    {
        string configuration =
            typeof(PackageFeed).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration;
        string[] source = [ProgramFiles.Repository!, "--no-build", "-c", configuration];
        if (Environment.GetEnvironmentVariable(CloneVariable) is { Length: > 0 } url)
        {
            await RunAsync("git", "clone", "--quiet", url, "clone");
            source = ["clone"];
        }
        await RunAsync("dotnet",
        [
            "pack", .. source, "-o", Packages, "-m:1", $"-p:PackageVersion={Version}",
            $"-p:RepositoryUrl={RepositoryUrl}", $"-p:NuspecOutputPath={Folder}/specifications/",
        ]);
    }

    private async Task CreateAsync(PackageUser application)
    {
        (string name, string template, string[] packages, string program) = application;
        string folder = Path.Combine(Applications, name);
        await RunAsync("dotnet", "new", template, "-o", folder, "--no-restore", "--no-update-check");
        string project = Path.Combine(folder, $"{name}.csproj");
        string references = string.Concat(packages.Select(package =>
            $"<PackageReference Include=\"Orleans.Raft.{package}\" Version=\"{Version}\" />"));
        await File.WriteAllTextAsync(project, (await File.ReadAllTextAsync(project))
            .Replace("</Project>", $"<ItemGroup>{references}</ItemGroup></Project>", StringComparison.Ordinal));
        await File.WriteAllTextAsync(Path.Combine(folder, "Program.cs"), program);
    }

    /// <summary>Creates the applications, which must build without a warning.</summary>
    internal async Task BuildAsync(params PackageUser[] applications)
    {
        foreach (PackageUser application in applications) await CreateAsync(application);
        await BuildProjectsAsync(
            applications.Select(one => Path.Combine(Applications, one.Name, $"{one.Name}.csproj")));
    }

    /// <summary>Builds projects that refer to the packages. They must build without a warning.</summary>
    internal async Task BuildProjectsAsync(IEnumerable<string> files)
    {
        string solution = Path.Combine(Folder, "All.slnx");
        IEnumerable<string> projects = files.Select(file => $"<Project Path=\"{file}\" />");
        await File.WriteAllTextAsync(solution, $"<Solution>{string.Concat(projects)}</Solution>");
        // Third-party packages are read from the machine's cache, but nothing is written to it.
        string cache = (await RunAsync("dotnet", "nuget", "locals", "global-packages", "--list")).Split(':', 2)[1].Trim();
        await RunAsync("dotnet", "build", solution, "-m:1", "-p:NuGetAudit=false",
            "-p:TreatWarningsAsErrors=true", "-p:RunAnalyzers=false", $"-p:RestoreAdditionalProjectSources={Packages}",
            $"-p:RestorePackagesPath={Folder}/cache", $"-p:RestoreAdditionalProjectFallbackFolders={cache}");
    }
}

/// <summary>An application from a template of <c>dotnet new</c>.</summary>
/// <param name="Packages">Their names without <c>Orleans.Raft.</c></param>
internal sealed record PackageUser(string Name, string Template, string[] Packages, string Program);
