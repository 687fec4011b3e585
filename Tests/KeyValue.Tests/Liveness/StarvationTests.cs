using Orleans.Raft.Core;
using Orleans.Raft.Node;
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
    public void A_leader_without_ticks_keeps_its_term_by_overdue_heartbeats_but_only_for_some_seconds(bool isSilent)
    {
        StoreCluster cluster = StoreCluster.Start(
            new StoreClusterOptions { Replica = new() { SilenceAfter = isSilent ? Seconds(1) : null } });
        cluster.RunFor(Seconds(3));
        NodeName leader = cluster.Leader();
        Term term = LatestTerm();

        cluster.LifeOf(leader).StopTicking();
        RunWithoutTicks(seconds: 5);
        Assert.Equal(term, LatestTerm());

        RunWithoutTicks(seconds: 3);
        Assert.NotEqual(term, LatestTerm());

        Term LatestTerm() => cluster.Names.Max(node => cluster.ReplicaOn(node).Status.Term);

        void RunWithoutTicks(int seconds)
        {
            for (int interval = 0; interval < 10 * seconds; interval++)
            {
                cluster.RunFor(Seconds(0.1));
                cluster.Nodes[leader].SendOverdueHeartbeats();
            }
        }
    }

    [Fact]
    public void A_backlog_is_sent_while_its_callers_scheduler_is_stuck()
    {
        StoreCluster cluster = StoreCluster.Start();
        NodeScheduler callers = cluster.Scheduler.CreateLane();
        var client = new KvClient(cluster, cluster.Time, callers, new() { MaxBatchOperations = 1 }, seed: 1)
        {
            LaneScheduler = cluster.Scheduler,
        };
        cluster.Put(client, "first", "v");
        int done = 0;
        foreach (int key in Enumerable.Range(0, 20))
        {
            cluster.Begin(async () =>
            {
                await client.PutAsync($"{key}", "v");
                if (++done == 2) callers.Pause();
            });
        }
        cluster.RunFor(Seconds(1));
        Assert.Equal(20, done);
    }
}
