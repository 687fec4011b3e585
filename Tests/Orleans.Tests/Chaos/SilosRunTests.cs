using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Chaos.Silos.Tests;

[Trait(Tier.Name, Tier.Thorough)]
public sealed class SilosRunTests(ITestOutputHelper output)
{
    /// <summary>
    /// The run continues until a complete history has been checked and every fault that this machine allows has
    /// occurred.
    /// </summary>
    [Fact]
    public async Task Three_silos_keep_their_guarantees_under_kills_stops_and_full_disks()
    {
        var command = new ChaosCommand("silos", TimeSpan.FromSeconds(Effort.Of(1, thorough: 20)), Effort.Seed, Clients: 8,
            Rate: Effort.Of(70, thorough: 300), Faults: null, Data: null);
        Assert.True(await command.RunAsync(output.WriteLine, CancellationToken.None), "see the output above");
        Assert.True(command.Result!.Tally.Acknowledged >= Effort.Of(400, thorough: ChaosOptions.MostHistoryOperations));
        Assert.All(command.Result.Faults.Values, count => Assert.True(count > 0));
        Assert.Contains("kill", command.Result.Faults.Keys);
    }
}
