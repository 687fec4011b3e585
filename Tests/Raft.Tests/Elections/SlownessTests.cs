namespace Orleans.Raft.Core.Tests;

public sealed class SlownessTests
{
    [Fact]
    public void A_slow_leader_waits_longer_for_answers_but_its_lease_is_as_short_as_ever()
    {
        Cluster cluster = new Cluster(3).Elect(1);
        cluster.Run(1);
        cluster[1].Node.Slowness = 4;
        Assert.True(cluster[1].Node.HasLease(cluster.Now));
        cluster.Isolate(1);
        cluster.Run(1);
        Assert.False(cluster[1].Node.HasLease(cluster.Now));
        cluster.Run(2.5);
        Assert.True(cluster[1].IsLeader);
        cluster.Run(0.6);
        Assert.False(cluster[1].IsLeader);
    }

    [Fact]
    public void A_slow_leader_that_wakes_alone_accepts_no_membership_change_for_as_long_as_it_leads()
    {
        Cluster cluster = new Cluster(3).Elect(1).FallSilent();
        cluster.Run(20);
        cluster[1].Node.Slowness = 4;
        cluster.Isolate(1);
        var change = new MembershipChange { Remove = [R(3)] };
        Assert.Equal(MembershipOutcome.NotReady, cluster[1].Node.ChangeMembership(change, cluster.Now).Outcome);
        cluster.Run(2);
        Assert.Equal(MembershipOutcome.NotReady, cluster[1].Node.ChangeMembership(change, cluster.Now).Outcome);
    }

    [Fact]
    public void Slow_followers_keep_a_leader_that_they_do_not_hear_for_a_while()
    {
        Cluster cluster = new Cluster(3).Elect(1);
        foreach (Replica replica in cluster.Replicas) replica.Node.Slowness = 4;
        cluster.Isolate(1);
        cluster.Run(3.5);
        cluster.Heal();
        cluster.Run(10);
        Assert.True(cluster[1].IsLeader);
        Assert.Equal(T(1), cluster[1].Node.Term);
    }

    [Fact]
    public void A_slow_follower_does_not_delay_the_election_of_a_healthy_one()
    {
        Cluster cluster = new Cluster(3).Elect(1);
        cluster[2].Node.Slowness = 8;
        cluster.Crash(1);
        cluster.Run(2.1);
        Assert.True(cluster[3].IsLeader);
    }

    [Fact]
    public void A_slow_follower_campaigns_soon_if_only_it_can_win()
    {
        Cluster cluster = new Cluster(3).Elect(1);
        cluster[2].Node.Slowness = 8;
        cluster.Cut(1, 3);
        cluster.Commit("only two have this");
        cluster.Crash(1);
        cluster.Run(3.1);
        Assert.True(cluster[2].IsLeader);
    }
}
