using Orleans.Raft.Ledger;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// A short run of the ledger tool, which kills silo processes during writes and checks that no acknowledged write is
/// lost.
/// </summary>
[Collection(nameof(SharedSilos))]
[Trait(Tier.Name, Tier.All)]
public sealed class LedgerTests(SharedSilos shared, ITestOutputHelper output)
{
    /// <summary>Kills all silos at once. <see cref="SiloKills"/> kills one at a time.</summary>
    [Fact]
    public async Task No_acknowledged_write_is_lost_when_all_silos_are_killed_at_once()
    {
        const ulong Seed = 5;
        int kills = Effort.Of(1, thorough: 3), acknowledgements = 400 * kills;
        await using var host = new SiloHost(await shared.TakeAsync(), KillMode.All);
        var run = new LedgerRun(host, new LedgerBook(Seed), kills, acknowledgements, output.WriteLine);
        LedgerResult result = await run.RunAsync();
        output.WriteLine($"seed {Seed}: {result.Acknowledged} acknowledged of {result.Written} written "
            + $"over {result.Kills} kills");
        Assert.Empty(result.Lost);
        Assert.Equal(kills, result.Recoveries.Count);
        Assert.True(result.Acknowledged >= acknowledgements, $"only {result.Acknowledged} writes were acknowledged");
    }
}
