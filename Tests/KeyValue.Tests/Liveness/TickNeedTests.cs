using Orleans.Raft.Core;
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
}
