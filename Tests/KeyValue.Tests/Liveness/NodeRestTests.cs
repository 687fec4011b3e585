using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Liveness;

/// <summary>Tests that an idle node skips most ticks, and misses nothing.</summary>
public sealed class NodeRestTests
{
    [Fact]
    public void An_idle_node_ticks_once_for_each_heartbeat_interval_and_does_not_take_that_for_slowness()
    {
        StoreCluster cluster = StartIdle(seed: 1, rests: true);
        long[] before = [.. cluster.Names.Select(node => cluster.LifeOf(node).Ticks)];
        long elections = cluster.Nodes.Values.Sum(node => node.Counters[StoreCount.TimeoutElections]);
        cluster.RunFor(Seconds(30));
        foreach ((NodeName node, long ticks) in cluster.Names.Zip(before))
        {
            Assert.InRange(cluster.LifeOf(node).Ticks - ticks, 300, 310);
            Assert.Equal(1, cluster.Nodes[node].Slowness);
            Assert.Null(cluster.Nodes[node].GetStatus().Health!.WhySlow);
        }
        Assert.Equal(elections, cluster.Nodes.Values.Sum(node => node.Counters[StoreCount.TimeoutElections]));
    }

    [Theory]
    [InlineData(false, 0.5)]
    [InlineData(true, 0.25)]
    public void A_resting_node_suspects_a_dead_one_within_a_tick_of_its_timeout(bool closes, double seconds)
    {
        for (ulong seed = 1; seed <= 8; seed++)
        {
            StoreCluster cluster = StartIdle(seed, rests: true);
            (NodeName dead, NodeName watcher) = (cluster.Leader(), cluster.Followers()[0]);
            TimeSpan heardAt = TimeSpan.Zero;
            cluster.Network.Observed = (from, to, frame) =>
            {
                if (from == dead && to == watcher && LivenessFrame.IsLivenessFrame(frame.Span))
                    heardAt = cluster.Time.Now;
            };
            cluster.RunFor(Seconds(1 + (0.013 * seed)));
            cluster.CrashNode(dead);
            cluster.RunFor(Seconds(0.002));
            if (closes) cluster.CloseConnections(dead);
            cluster.RunUntil(() => cluster.Nodes[watcher].Liveness.IsSuspected(dead), Seconds(2), "it is suspected");
            Assert.InRange(cluster.Time.Now - heardAt, Seconds(seconds), Seconds(seconds + 0.021));
            cluster.RunUntil(cluster.AllGroupsHaveLeaders, Seconds(2), "every group has a leader");
        }
    }

    [Fact]
    public void A_resting_node_deletes_an_expired_row_as_soon_as_one_that_never_rests()
    {
        Assert.InRange(TimeUntilExpiry(rests: true) - TimeUntilExpiry(rests: false), Seconds(-0.04), Seconds(0.04));

        static TimeSpan TimeUntilExpiry(bool rests)
        {
            StoreCluster cluster = StartIdle(seed: 1, rests);
            Replica leader = cluster.ReplicaOn(cluster.Leader());
            KvClient client = cluster.CreateClient();
            var write = new WriteOperation(Bytes.Of("a"), Bytes.Of("1")) { TimeToLive = Seconds(5.01) };
            cluster.Run(() => client.BatchAsync([write]));
            TimeSpan began = cluster.Time.Now;
            cluster.RunUntil(() => leader.IsAsleep, Seconds(4), "the leader is silent");
            LogIndex last = leader.Core.LastEntry.Index;
            cluster.RunUntil(() => leader.Core.LastEntry.Index > last, Seconds(6), "the row expires");
            return cluster.Time.Now - began;
        }
    }

    private static StoreCluster StartIdle(ulong seed, bool rests)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Seed = seed,
            Groups = 1,
            Rests = rests,
            Controller = new(),
            PerNode = node => node with { WatchesStrain = true },
        });
        cluster.RunFor(Seconds(10));
        return cluster;
    }
}
