using System.CommandLine;
using System.Reflection;
using Orleans.Raft.PostgreSql;

namespace Orleans.Raft.Upgrade;

/// <summary>The command that <c>Tests/upgrade</c> runs.</summary>
internal static class UpgradeCommand
{
    public static Command Create()
    {
        var released = new Option<string>("--released")
        {
            Description = "A checkout of a release with Release builds of Silo and Client.",
            Required = true,
        };
        var only = new Option<UpgradeCase?>("--only") { Description = "Runs one case instead of all." };
        var command = new Command("upgrade", "Upgrades clusters of a release silo by silo.") { released, only };
        command.SetAction(parsed => RunAsync(parsed.GetValue(released)!,
            parsed.GetValue(only) is { } one ? [one] : Enum.GetValues<UpgradeCase>()));
        return command;
    }

    private static async Task RunAsync(string folder, UpgradeCase[] cases)
    {
        var released = ReleasedPrograms.In(folder);
        await using PostgresServer server = await PostgresServer.StartAsync();
        foreach (UpgradeCase kind in cases)
        {
            string directory = Directory.CreateTempSubdirectory("upgrade-").FullName;
            Console.WriteLine($"{kind} from {released.Version}: after a failure, the logs stay in {directory}");
            string name = kind.ToString().ToLowerInvariant();
            string[] database = kind == UpgradeCase.Disks
                ? ["--clustering", "postgresql", "--database", await server.CreatePooledDatabaseAsync(name)]
                : (await SlotLayout.MakeAsync(server, name, Path.Combine(directory, "slots.json"),
                    slots: kind == UpgradeCase.Slots ? 3 : 1)).Arguments;
            using (var run = new UpgradeRun(kind, released, directory, database)) await run.RunAsync();
            Directory.Delete(directory, recursive: true);
            Console.WriteLine($"{kind} from {released.Version}: passed");
        }
    }
}

/// <summary>The clusters that are upgraded.</summary>
internal enum UpgradeCase
{
    /// <summary>Three silos with replicas on their disks.</summary>
    Disks,

    /// <summary>Three silos with three slots in PostgreSQL.</summary>
    Slots,

    /// <summary>Three silos that share one slot, so that the last silo still running the release hosts no slot.</summary>
    SpareSilo,
}

/// <summary>The assemblies of a release.</summary>
internal sealed record ReleasedPrograms(string Silo, string Kv)
{
    public string Version { get; } = AssemblyName.GetAssemblyName(Silo).Version!.ToString(3);

    /// <summary>Whether the release lacks row versions, transactions and watches.</summary>
    public bool IsFirst => Version == "0.1.0";

    /// <summary>Whether the release has range deletes. An upgrade from it can be rolled back without KeepFormats.
    /// </summary>
    public bool HasRanges => Version is not ("0.1.0" or "0.2.0");

    /// <summary>Whether this build has no newer formats, so that an upgrade has nothing to finish.</summary>
    public bool HasNewestFormats => Version == UpgradeClients.NewestFormats;

    public static ReleasedPrograms In(string folder) => new(Find(folder, "Silo"), Find(folder, "Client"));

    private static string Find(string folder, string project)
    {
        string path = Path.GetFullPath($"{folder}/{project}/bin/Release/net10.0/Orleans.Raft.{project}.dll");
        return File.Exists(path) ? path
            : throw new FileNotFoundException($"{path} is missing; run: dotnet build {folder}/{project} -c Release");
    }
}
