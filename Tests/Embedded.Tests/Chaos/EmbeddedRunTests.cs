using System.Globalization;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Chaos.Tests;

[Trait(Tier.Name, Tier.All)]
public sealed class EmbeddedRunTests(ITestOutputHelper output)
{
    private static readonly int Seconds = Effort.Of(1, thorough: 20);

    /// <summary>
    /// The run continues until a complete history has been checked and every fault that this machine allows has
    /// occurred.
    /// </summary>
    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task The_embedded_host_keeps_its_guarantees_under_kills_stops_and_full_disks()
    {
        int seconds = Environment.GetEnvironmentVariable("CHAOS_SECONDS") is { Length: > 0 } given
            ? int.Parse(given, CultureInfo.InvariantCulture)
            : Seconds;
        var command = new ChaosCommand("embedded", TimeSpan.FromSeconds(seconds), Effort.Seed, Clients: 8,
            Rate: Effort.Of(100, thorough: 400), Faults: null, Data: null);
        Assert.True(await command.RunAsync(output.WriteLine, CancellationToken.None), "see the output above");
        Assert.True(command.Result!.Tally.Acknowledged >= Effort.Of(400, thorough: ChaosOptions.MostHistoryOperations));
        Assert.All(command.Result.Faults.Values, count => Assert.True(count > 0));
        Assert.Contains("kill", command.Result.Faults.Keys);
        Assert.Contains("merge", command.Result.Faults.Keys);
    }
}
