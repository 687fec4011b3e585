using Orleans.Raft.Core;
using Orleans.Raft.Histories;
using Orleans.Raft.Linearizability;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>Checks histories of the real store, with real threads and files, while nodes are killed, isolated and
/// restarted.</summary>
public sealed class LinearizabilityTests(ITestOutputHelper output) : IAsyncLifetime
{
    /// <summary>The number of answers between two faults.</summary>
    private static readonly int Stage = Effort.Scaled(1_000);
    private static readonly int Operations = 6 * Stage;

    private readonly TemporaryCluster _temporary = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _temporary.DisposeAsync();

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    public async Task The_history_is_linearizable_while_nodes_are_killed_and_isolated(int seed, int groups)
    {
        EmbeddedCluster cluster = await _temporary.StartAsync(o => o with { Groups = groups });
        var options = HistoryLoadOptions.For(await cluster.GetStatusAsync(), "a", "b", "c", "x", "z");
        var load = new HistoryLoad(cluster.Client, options with { Seed = seed });
        await load.RunWhileAsync(Operations, async answeredAsync =>
        {
            await answeredAsync(Stage);
            NodeName killed = await LeaderAsync(cluster);
            await cluster.KillAsync(killed);
            await answeredAsync(Stage);
            await cluster.StartAsync(killed);
            await answeredAsync(Stage);
            await cluster.IsolateAsync(await LeaderAsync(cluster));
            await answeredAsync(Stage);
            await cluster.HealAsync();
            await answeredAsync(Stage);
            await cluster.KillAsync(await LeaderAsync(cluster));
            await answeredAsync(Stage);
        });

        output.WriteLine($"time {load.Judge($"embedded-{seed}")}");
        int unknown = load.History.Entries().Count(entry => entry.Outcome
            == OperationOutcome.Unknown);
        Assert.InRange(unknown, 0, Operations / 10);
    }

    /// <summary>The leader of the first group, as soon as there is one.</summary>
    private static async Task<NodeName> LeaderAsync(EmbeddedCluster cluster)
    {
        while (true)
        {
            await cluster.WaitForLeadersAsync();
            if ((await cluster.GetStatusAsync()).Groups[0].Leader is { } leader) return leader;
        }
    }
}
