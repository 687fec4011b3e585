using System.CommandLine;
using System.Reflection;
using Orleans.Raft.KeyValue;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Processes;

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
        var older = new Option<string>("--older") { Description = "The same for the release before that one." };
        var only = new Option<UpgradeCase?>("--only") { Description = "Runs one case instead of all." };
        var command = new Command("upgrade", "Upgrades clusters of a release silo by silo.") { released, older, only };
        command.SetAction(async parsed =>
        {
            foreach (UpgradeCase kind in parsed.GetValue(only) is { } one ? [one] : Enum.GetValues<UpgradeCase>())
            {
                Option<string> folder = kind == UpgradeCase.TooOld ? older : released;
                await RunAsync(kind, ReleasedPrograms.In(parsed.GetRequiredValue(folder)));
            }
        });
        return command;
    }

    private static async Task RunAsync(UpgradeCase kind, ReleasedPrograms released)
    {
        string directory = Directory.CreateTempSubdirectory("upgrade-").FullName;
        Console.WriteLine($"{kind} from {released.Version}: after a failure, the logs stay in {directory}");
        if (kind == UpgradeCase.TooOld)
        {
            using var run = new TooOldRun(released, directory);
            await run.RunAsync();
        }
        else await UpgradeAsync(kind, released, directory);
        Directory.Delete(directory, recursive: true);
        Console.WriteLine($"{kind} from {released.Version}: passed");
    }

    private static async Task UpgradeAsync(UpgradeCase kind, ReleasedPrograms released, string directory)
    {
        await using PostgresServer server = await PostgresServer.StartAsync();
        string name = kind.ToString().ToLowerInvariant();
        string[] database = kind == UpgradeCase.Disks
            ? ["--clustering", "postgresql", "--database", await server.CreatePooledDatabaseAsync(name)]
            : (await SlotLayout.MakeAsync(server, name, Path.Combine(directory, "slots.json"),
                slots: kind == UpgradeCase.Slots ? 3 : 1)).Arguments;
        using var run = new UpgradeRun(kind, released, directory, database);
        await run.RunAsync();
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

    /// <summary>Three silos of the release before the last, which this build must not run beside.</summary>
    TooOld,
}

/// <summary>The assemblies of a release.</summary>
internal sealed record ReleasedPrograms(string Silo, string Kv)
{
    public string Version { get; } = AssemblyName.GetAssemblyName(Silo).Version!.ToString(3);

    /// <summary>Whether this build has no newer formats, so that an upgrade has nothing to finish.</summary>
    public bool HasNewestFormats => Version == FeatureLevel.Highest.Program;

    public static ReleasedPrograms In(string folder) =>
        new(ProgramFiles.OfRelease(folder, "Silo"), ProgramFiles.OfRelease(folder, "Client"));
}
