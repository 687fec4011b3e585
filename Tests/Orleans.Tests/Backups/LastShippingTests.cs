using System.Text;
using Orleans.Raft.Backups;
using Orleans.Raft.Client;
using Orleans.Raft.KeyValue;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Three silo processes get SIGTERM long before their next cut is due.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class LastShippingTests(PostgresFixture server) : IClassFixture<PostgresFixture>, IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("last-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public Task Silos_with_disks_ship_their_last_write() => StopAsync([]);

    [PostgresFact]
    public async Task Silos_with_slots_ship_their_last_write()
    {
        SlotLayout slots = await server.CreateSlotsAsync(Path.Combine(_directory, "slots.json"));
        Assert.Equal(0, (await ProgramProcess.RunAsync("Silo", "init-database", "--database", slots.Database, "--slots", slots.File)).ExitCode);
        await StopAsync(slots.Arguments);
    }

    private async Task StopAsync(string[] arguments)
    {
        string place = Directory.CreateDirectory(Path.Combine(_directory, "backups")).FullName;
        using var silos = new SiloCluster(_directory,
            [.. arguments, "--groups", "1", "--backup-to", place, "--backup-continuous", "true", "--backup-ship-every", "1m"]);
        silos.StartMissing();
        await silos.ReadyAsync();
        await RaftTestCluster.WaitAsync("there is a full backup", () => Directory.Exists(place)
            && Directory.GetDirectories(place, "full", SearchOption.AllDirectories).Any(full => Directory.GetFiles(full, "0*.seg") is not []));
        await using (StoreClient client = await StoreClient.ConnectAsync(builder => builder.UseGatewayHosts(silos.Gateways)))
            await client.Store.PutAsync("last", "1");

        int[] codes = await Task.WhenAll(Enumerable.Range(0, SiloCluster.Count).Select(silos.TerminateAsync));

        Assert.Equal([0, 0, 0], codes);
        using var source = new BackupSource(place, key: null);
        BackupFile latest = (await source.OpenLatestAsync(latest: null, TimeProvider.System.GetUtcNow(), default))!;
        Assert.Contains("last", await latest.ReadAsync(default).Select(row => Encoding.UTF8.GetString(row.Key.Span)).ToListAsync());
    }
}
