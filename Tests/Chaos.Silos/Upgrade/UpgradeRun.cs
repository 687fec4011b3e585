using System.Diagnostics;
using Orleans.Raft.Processes;
using Xunit;

namespace Orleans.Raft.Upgrade;

/// <summary>Takes one cluster from a release to this build, as in <c>docs/operate/scaling.md#upgrading</c>.</summary>
/// <param name="database">The silos' options that name their databases.</param>
internal sealed class UpgradeRun(UpgradeCase kind, ReleasedPrograms released, string directory, string[] database)
    : IDisposable
{
    private static readonly int[] s_all = [0, 1, 2];

    private readonly string _current = ProgramFiles.Find("Silo");
    private readonly UpgradeSilos _silos =
        new(directory, [.. database, "--stop-within", "100", "--log-segment", "1", "--snapshot-after", "1"]);

    public async Task RunAsync()
    {
        await InitDatabaseAsync(released.Silo);
        foreach (int silo in s_all) _silos.Cluster.UseProgram(silo, released.Silo);
        _silos.Cluster.StartMissing();
        await _silos.Cluster.ReadyAsync();
        using UpgradeClients clients = await UpgradeClients.StartAsync(released, _silos.Cluster.Gateways);
        if (kind == UpgradeCase.SpareSilo) await UpgradeSpareSiloLastAsync(clients);
        else await clients.LoadWhileAsync(() => GoForwardBackAndForwardAsync(clients));
    }

    public void Dispose() => _silos.Cluster.Dispose();

    private async Task GoForwardBackAndForwardAsync(UpgradeClients clients)
    {
        await InitDatabaseAsync(_current);
        await UpgradeAsync(clients, _current, s_all);
        if (!released.HasNewestFormats) await clients.WaitForHeldFormatsAsync();
        await clients.FillAsync();
        await clients.RequireReleasedCallsAsync();
        await UpgradeAsync(clients, released.Silo, s_all, "--back");
        await clients.FillAsync();

        await UpgradeAsync(clients, _current, [0, 1]);
        await clients.FillAsync();
        if (!released.HasNewestFormats) await clients.RequireFinishRefusedAsync();
        await clients.RequireReleasedCallsAsync();
        await UpgradeAsync(clients, _current, [2]);
        await clients.FillAsync();
        await clients.FinishUpgradeAsync();
        // The controller's messages change with the formats, and a split needs them.
        await clients.FillAsync();
        if (released.HasNewestFormats) return;
        Console.WriteLine("  the formats are newer, so the script must refuse to go back");
        Assert.Equal(1, await _silos.RunScriptAsync(s_all, ["--back", "--version", released.Version],
            _ => throw new InvalidOperationException("The script restarted a silo.")));
    }

    private async Task UpgradeSpareSiloLastAsync(UpgradeClients clients)
    {
        // A free slot goes to the silo whose name sorts first. So the last silo holds no slot after its restart.
        await UpgradeAsync(clients, released.Silo, [2], "--allow-pause");
        await UpgradeAsync(clients, _current, [0, 1], "--allow-pause");
        await clients.FillAsync();
        Assert.NotEqual(SiloCluster.NameOf(2), await clients.FindHostOfOnlySlotAsync());
        await clients.RequireReleasedCallsAsync();
        await UpgradeAsync(clients, _current, [2]);
        await clients.FinishUpgradeAsync();
    }

    private async Task UpgradeAsync(UpgradeClients clients, string program, int[] silos, params string[] options)
    {
        string version = program == _current ? typeof(UpgradeRun).Assembly.GetName().Version!.ToString(3)
            : released.Version;
        Console.WriteLine($"  deploy/upgrade to {version}");
        Assert.Equal(0, await _silos.RunScriptAsync(silos, ["--version", version, .. options], async silo =>
        {
            Assert.Equal(0, await clients.AtFullSpeedAsync(() => _silos.Cluster.TerminateAsync(silo)));
            _silos.Cluster.UseProgram(silo, program);
            _silos.Cluster.StartMissing();
        }));
    }

    private async Task InitDatabaseAsync(string program)
    {
        using Process process = Process.Start(ProgramFiles.Command(program,
            ["init-database", .. database.SkipWhile(argument => argument != "--database")]))!;
        await process.WaitForExitAsync();
        Assert.Equal(0, process.ExitCode);
    }
}
