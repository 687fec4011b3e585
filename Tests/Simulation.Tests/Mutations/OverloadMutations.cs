using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.Mutations;

/// <summary>More calls than the store can serve.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class OverloadMutations
{
    private static readonly Lazy<int> s_bestRate = new(() => OverloadRun.Run(offered: 750, clientCount: 3).Rate);

    [Fact]
    public void Detects_a_rate_that_collapses_at_ten_times_the_capacity() => Mutation.IsFound(
        FaultPoint.BacklogIgnored, "the overload hurts", faults => Overload(clients: 30, faults));

    [Fact]
    public void Detects_a_write_that_is_refused_although_it_was_applied() => Mutation.IsFound(
        FaultPoint.UnansweredWriteIsShed, "was refused and applied", faults =>
    {
        StoreCluster cluster = StoreCluster.Start();
        cluster.Network.Faults = new NetworkFaults { Delay = (Seconds(0.02), Seconds(0.02)) };
        cluster.ClientLoss = 0.1;
        KvClient client = cluster.CreateClient(new() { MaxBatchOperations = 2, Timeout = Seconds(1), Faults = faults });
        List<Running<bool>> puts = [];
        foreach (int key in Enumerable.Range(0, 6000))
        {
            puts.Add(cluster.Begin(() => client.PutAsync($"{key}", "v")));
            cluster.RunFor(Seconds(0.01));
        }
        cluster.RunFor(Seconds(5));
        IRows rows = cluster.ReplicaOn(cluster.Leader()).State.Rows;
        foreach ((int key, Running<bool> put) in puts.Index())
        {
            bool isApplied = rows.TryGet(ColumnFamily.Default, Text.Encode($"{key}").AsSpan(), out _, out _);
            Assert.False(put.Failure is UnavailableException && isApplied, $"{key} was refused and applied");
            Assert.True(put.Failure is not null || isApplied, $"{key} was lost");
        }
    });

    [Fact]
    public void A_silo_s_calls_wait_while_the_store_makes_progress_and_urgent_ones_pass_them()
    {
        StoreCluster cluster = StoreCluster.Start();
        cluster.Network.Faults = new NetworkFaults { Delay = (Seconds(0.05), Seconds(0.05)) };
        KvClient client = cluster.CreateClient(new KvClientOptions { MaxBatchOperations = 1 }.ForCallersThatWait(Seconds(30)));
        // Ten are served in a second.
        Running<bool>[] puts = [.. Enumerable.Range(0, 300).Select(key => cluster.Begin(() => client.PutAsync($"{key}", "v")))];
        cluster.RunFor(Seconds(10));
        Running<bool> renewal = cluster.Begin(() => client.PutAsync("~orleans/locks/mine", "v"));
        cluster.RunFor(Seconds(0.5));
        Assert.True(renewal.Result);
        Assert.All(puts, put => Assert.Null(put.Failure));

        cluster.RunFor(Seconds(10));
        Assert.InRange(puts.Count(put => put is { HasEnded: true, Failure: null }), 180, 200);
        Assert.All(puts[200..], put => Assert.IsType<UnavailableException>(put.Failure));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Calls_wait_no_longer_for_a_store_without_progress_or_than_a_timeout_that_is_set(bool isSet)
    {
        StoreCluster cluster = StoreCluster.Start();
        cluster.Network.Faults = new NetworkFaults { Delay = (Seconds(0.05), Seconds(0.05)) };
        KvClientOptions options = isSet ? new() { MaxBatchOperations = 1, Timeout = Seconds(5) } : new() { MaxBatchOperations = 1 };
        KvClient client = cluster.CreateClient(options.ForCallersThatWait(Seconds(30)));
        Running<bool>[] puts = [.. Enumerable.Range(0, 300).Select(key => cluster.Begin(() => client.PutAsync($"{key}", "v")))];
        cluster.RunFor(Seconds(1));
        foreach (NodeName node in isSet ? [] : cluster.Followers()) cluster.CrashNode(node);
        cluster.RunFor(Seconds(isSet ? 4.1 : 5.2));
        Assert.All(puts, put => Assert.True(put.HasEnded));
    }

    private static void Overload(int clients, FaultPoints faults)
    {
        OverloadFigures found = OverloadRun.Run(10 * s_bestRate.Value, clients, faults: faults);
        // Calls wait for half of their 5 s before any is refused, and a refusal takes a moment too.
        long offeredInThreeSeconds = 3L * 10 * s_bestRate.Value * 16_000;
        Assert.True(found.Rate >= 0.8 * s_bestRate.Value && found.Elections == 0 && found.MostBytes < offeredInThreeSeconds,
            $"the overload hurts: {found}, and the best rate is {s_bestRate.Value}");
    }
}
