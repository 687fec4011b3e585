using Orleans.Raft.PostgreSql;
using Orleans.Raft.Processes;
using Xunit.Abstractions;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Kills silos that keep their replicas in PostgreSQL.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class SlotSiloDeathTests(PostgresFixture server, ITestOutputHelper output)
    : IClassFixture<PostgresFixture>, IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("death-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [PostgresFact, Trait(Tier.Name, Tier.Thorough)]
    public async Task The_slot_of_a_killed_silo_continues_on_another_and_no_acknowledged_write_is_lost()
    {
        SlotLayout slots = await server.CreateSlotsAsync(Path.Combine(_directory, "slots.json"));
        (int code, _, string errors) = await ProgramProcess.RunAsync("Silo",
            ["init-database", "--database", slots.Database, "--slots", slots.File]);
        Assert.Equal((0, ""), (code, errors));
        using var silos = new SiloCluster(_directory, [.. slots.Arguments, "--verbose"]);
        silos.StartMissing();
        await silos.ReadyAsync();
        await SiloKills.RunAsync(silos, "PostgreSQL", slots.HoldersAsync, output);
    }
}
