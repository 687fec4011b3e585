using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Liveness;

/// <summary>Tests when a replica lets its host skip ticks.</summary>
public sealed class TickNeedTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_follower_needs_few_ticks_only_while_no_election_is_due_within_a_heartbeat(ulong seed)
    {
        var options = new ReplicaOptions { SilenceAfter = null };
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Seed = seed, Replica = options });
        cluster.RunFor(Seconds(3));
        NodeName leader = cluster.Leader();
        Replica follower = cluster.ReplicaOn(cluster.Followers()[0]);
        Assert.False(cluster.ReplicaOn(leader).NeedsFewTicks);
        Assert.True(follower.NeedsFewTicks);

        cluster.Network.Filter = (_, _, _) => false;
        TimeSpan lastOffer = cluster.Time.Now, end = cluster.Time.Now + Seconds(5);
        while (follower.Leader == leader)
        {
            Assert.True(cluster.Time.Now < end, "The follower has not given up its leader.");
            if (follower.NeedsFewTicks) lastOffer = cluster.Time.Now;
            cluster.RunFor(TimeSpan.FromMilliseconds(1));
        }
        Assert.InRange(cluster.Time.Now - lastOffer, options.HeartbeatInterval, 2 * options.HeartbeatInterval);
        Assert.False(follower.NeedsFewTicks);
    }

    [Fact]
    public void A_leader_pauses_until_its_next_heartbeat_and_no_longer()
    {
        StoreCluster cluster = StartAwake();
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        Assert.Equal(TimeSpan.Zero, cluster.ReplicaOn(cluster.Followers()[0]).PauseAfterTick);
        for (int step = 0; step < 300; step++)
        {
            TimeSpan pause = leader.PauseAfterTick;
            leader.Tick();
            cluster.Scheduler.RunUntilIdle();
            Assert.Equal(leader.Core.NextHeartbeatAt, leader.Now + pause);
            cluster.RunFor(TimeSpan.FromMilliseconds(step % 2 == 0 ? pause.TotalMilliseconds : 7));
        }
    }

    [Fact]
    public void A_leader_does_not_pause_shortly_before_a_row_expires()
    {
        StoreCluster cluster = StartAwake();
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        KvClient client = cluster.CreateClient();
        var write = new WriteOperation(Bytes.Of("a"), Bytes.Of("1")) { TimeToLive = Seconds(2) };
        cluster.Run(() => client.BatchAsync([write]));
        TimeSpan lastPauseEnds = TimeSpan.Zero, deadline = cluster.Time.Now + Seconds(2);
        while (leader.KeyValueBytes > 0)
        {
            Assert.True(cluster.Time.Now < deadline + Seconds(1), "The row has not expired.");
            if (leader.PauseAfterTick > TimeSpan.Zero) lastPauseEnds = cluster.Time.Now + leader.PauseAfterTick;
            cluster.RunFor(TimeSpan.FromMilliseconds(1));
        }
        Assert.InRange(lastPauseEnds, deadline - Seconds(0.5), deadline);
    }

    [Fact]
    public void A_leader_does_not_pause_while_it_hands_over()
    {
        StoreCluster cluster = StartAwake();
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        NodeName target = cluster.Followers()[0];
        cluster.Isolate(target);
        Assert.Equal(TransferStatus.Started, cluster.Run(() => leader.TransferLeadershipAsync(target)));
        Assert.Equal(TimeSpan.Zero, leader.PauseAfterTick);
    }

    [Fact]
    public void A_pause_is_short_even_if_heartbeats_are_rare()
    {
        var options = new ReplicaOptions
        {
            SilenceAfter = null,
            HeartbeatInterval = Seconds(1),
            ElectionTimeout = Seconds(5),
        };
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Replica = options });
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        TimeSpan longest = TimeSpan.Zero;
        for (int step = 0; step < 100; step++)
        {
            cluster.RunFor(TimeSpan.FromMilliseconds(15));
            if (leader.PauseAfterTick > longest) longest = leader.PauseAfterTick;
        }
        Assert.Equal(TimeSpan.FromMilliseconds(100), longest);
    }

    [Fact]
    public void A_leader_does_not_pause_while_its_group_should_fall_silent()
    {
        StoreCluster cluster = StoreCluster.Start();
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        cluster.Put(cluster.CreateClient(), "a", "1");
        Assert.NotEqual(TimeSpan.Zero, leader.PauseAfterTick);
        cluster.RunUntil(() => leader.PauseAfterTick == TimeSpan.Zero, Seconds(5), "the leader needs every tick");
        Assert.False(leader.IsAsleep);
    }

    private static StoreCluster StartAwake()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Replica = new() { SilenceAfter = null } });
        cluster.RunFor(Seconds(3));
        return cluster;
    }
}
