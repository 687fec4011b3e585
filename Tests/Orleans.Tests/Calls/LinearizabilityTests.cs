using Orleans.Raft.Core;
using Orleans.Raft.Histories;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Linearizability;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Checks the history of an Orleans client and three silos, of which one is killed and started
/// again.</summary>
[Collection(nameof(SharedFailingCluster))]
public sealed class LinearizabilityTests(SharedFailingCluster shared, ITestOutputHelper output) : IAsyncLifetime
{
    private RaftTestCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await shared.TakeAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task The_history_is_linearizable_while_a_leaders_silo_is_killed_and_restarted()
    {
        // These keys belong to two groups.
        var options = HistoryLoadOptions.For(await _cluster.Administration.GetStatusAsync(), "W", "X", "Y", "x", "z");
        Assert.Equal(2, options.Keys.Select(key => key.Partition).Distinct().Count());
        await CheckWhileKillingAsync(options, "silos");
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task The_history_of_a_busy_client_is_linearizable_while_a_leaders_silo_is_killed_and_restarted()
    {
        ClusterStatus status = await _cluster.Administration.GetStatusAsync();
        var options = HistoryLoadOptions.Busy(status);
        Assert.InRange(options.Keys.Select(key => key.Partition).Distinct().Count(), 4, status.Groups.Count);
        await CheckWhileKillingAsync(options, "busy-client");
    }

    private async Task CheckWhileKillingAsync(HistoryLoadOptions options, string name)
    {
        var load = new HistoryLoad(_cluster.Store, options);
        int step = Effort.Scaled(125 * options.Clients);
        await load.RunWhileAsync(6 * step, async answeredAsync =>
        {
            await answeredAsync(step);
            NodeName leader = await LeaderAsync(options.Keys[0].Partition);
            await _cluster.KillAsync(leader);
            await answeredAsync(step);
            await _cluster.StartAsync(leader);
            await answeredAsync(step);
        });

        output.WriteLine($"time {load.Judge(name)}");
        IReadOnlyList<HistoryEntry> entries = load.History.Entries();
        Assert.InRange(entries.Count(entry => entry.Outcome == OperationOutcome.Unknown), 0, entries.Count / 10);
        // Without answered writes, any history of gets would pass.
        HistoryEntry[] puts = [.. entries.Where(entry => entry.Operation.Kind == Linearizability.OperationKind.Put)];
        Assert.InRange(puts.Count(put => put.Outcome == OperationOutcome.Answered), puts.Length / 2 + 1, puts.Length);
    }

    /// <summary>The leader of a group, as soon as there is one.</summary>
    private async Task<NodeName> LeaderAsync(string group)
    {
        NodeName? leader = null;
        await RaftTestCluster.WaitAsync($"{group} has a leader", async () =>
        {
            ClusterStatus status = await _cluster.Administration.GetStatusAsync();
            leader = status.Groups.Single(g => g.Group.ToString() == group).Leader;
            return leader is not null;
        });
        return leader!.Value;
    }
}
