using Orleans.Raft.Core;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Liveness;

public sealed class StarvationTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Nodes_that_seldom_get_a_processor_keep_their_leader_and_are_quick_again_afterwards(int seed)
    {
        StoreCluster cluster = StoreCluster.Start(
            new StoreClusterOptions { Seed = (ulong)seed, Replica = new() { SilenceAfter = null } });
        cluster.Put(cluster.CreateClient(), "k", "v");
        NodeName leader = cluster.Leader();
        Term term = cluster.ReplicaOn(leader).Status.Term;
        var random = new Random(seed);
        // Each node in turn runs for a moment, so each waits up to 1.3 s.
        foreach (NodeName node in cluster.Names) cluster.Pause(node);
        for (int turn = 0; turn < 150; turn++)
        {
            cluster.RunFor(TimeSpan.FromMilliseconds(random.Next(200, 400)));
            cluster.Resume(cluster.Names[turn % 3]);
            cluster.RunFor(TimeSpan.FromMilliseconds(30));
            cluster.Pause(cluster.Names[turn % 3]);
        }
        foreach (NodeName node in cluster.Names) cluster.Resume(node);
        cluster.RunFor(Seconds(15));
        Assert.Equal((leader, term), (cluster.Leader(), cluster.ReplicaOn(leader).Status.Term));
        Assert.All(cluster.Nodes.Values, node => Assert.Equal(1, node.Slowness));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_leader_without_ticks_keeps_its_term_for_as_long_as_its_overdue_heartbeats_are_sent(bool isSilent)
    {
        StoreCluster cluster = StoreCluster.Start(
            new StoreClusterOptions { Replica = new() { SilenceAfter = isSilent ? Seconds(1) : null } });
        cluster.RunFor(Seconds(3));
        NodeName leader = cluster.Leader();
        Term term = LatestTerm();

        cluster.LifeOf(leader).StopTicking();
        for (int interval = 0; interval < 50; interval++)
        {
            cluster.RunFor(Seconds(0.1));
            cluster.Nodes[leader].SendOverdueHeartbeats();
        }
        Assert.Equal(term, LatestTerm());

        cluster.RunFor(Seconds(3));
        Assert.NotEqual(term, LatestTerm());

        Term LatestTerm() => cluster.Names.Max(node => cluster.ReplicaOn(node).Status.Term);
    }
}
