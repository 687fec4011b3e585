using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Ranges;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using Xunit;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Deadlines;

/// <summary>No row expires early, although the time in a group's log lags behind its replicas' clocks.</summary>
public sealed class EarlyExpiryTests
{
    /// <param name="delay">Seconds before the merge. They vary, because the time is logged once a second.</param>
    [Theory]
    [InlineData(0.2)]
    [InlineData(0.5)]
    [InlineData(0.8)]
    public void A_row_keeps_its_time_to_live_when_it_is_merged_into_a_group_without_sessions(double delay)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Limits = new StoreLimits { SessionTimeoutMilliseconds = 20_000 },
            Replica = new ReplicaOptions { SilenceAfter = Seconds(60) },
        });
        GroupId source = SplitClusterTests.Second;
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(cluster, First, "m", source).Status);
        cluster.Run(() => cluster.CreateClient().PutAsync("a", "1", Seconds(600)));
        cluster.RunFor(Seconds(25));

        Running<bool> lease = cluster.Begin(() => Lease.FollowAsync(cluster, cluster.CreateClient(), "z", Seconds(10)));
        cluster.RunFor(Seconds(delay));
        Assert.Equal(0, cluster.ReplicaOn(cluster.Leader()).State.SessionCount);
        Assert.Equal(MergeOutcome.Taken, cluster.Run(new MergeDrive(cluster, new MergeId(1), source, First).RunAsync));

        ExpiryTests.RequireAll(cluster, [lease]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_row_of_a_restarted_leader_does_not_expire_early_under_a_successor_whose_time_is_ahead(ulong seed)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Seed = seed });
        KvClient client = cluster.CreateClient();
        cluster.Run(() => client.PutAsync("a", "1", Seconds(600)));
        // A silent group writes its time to the log once a minute. A restart after 100 seconds therefore sets the
        // leader's group time back by 40 seconds.
        cluster.RunFor(Seconds(100));
        NodeName restarted = RestartAndElectLeader(cluster);

        RequireLeaseOutlives(restarted, cluster, client);
    }

    /// <summary>A frozen group ignores the times that its leader writes to the log.</summary>
    [Fact]
    public void A_row_that_is_written_right_after_a_merge_was_abandoned_does_not_expire_early()
    {
        (StoreCluster cluster, KvClient client, Replica leader) = StartWithDeadline();
        Assert.Equal(MergeStatus.Done, cluster.Run(() => FreezeAsync(leader)).Status);
        cluster.RunFor(Seconds(3));

        Assert.Equal(MergeStatus.Done, cluster.Run(() => leader.ThawAsync(new MergeId(1))).Status);

        ExpiryTests.RequireAll(cluster, [cluster.Begin(() => Lease.FollowAsync(cluster, client, "z", Seconds(10)))]);
    }

    [Fact]
    public void A_row_does_not_expire_early_if_it_is_committed_together_with_a_freeze_and_a_thaw()
    {
        (StoreCluster cluster, KvClient client, Replica leader) = StartWithDeadline();
        NodeName node = cluster.Leader();
        cluster.Network.Filter = (from, _, _) => from != node;
        Running<MergeAnswer> freeze = cluster.Begin(() => FreezeAsync(leader));
        cluster.RunFor(Seconds(0.25));

        Running<MergeAnswer> thaw = cluster.Begin(() => leader.ThawAsync(new MergeId(1)));
        Running<bool> lease = cluster.Begin(() => Lease.FollowAsync(cluster, client, "z", Seconds(10)));
        cluster.RunFor(Seconds(0.01));
        Assert.False(freeze.HasEnded);
        cluster.Network.Filter = null;

        ExpiryTests.RequireAll(cluster, [lease]);
        Assert.Equal(MergeStatus.Done, thaw.Result.Status);
    }

    /// <summary>
    /// Only the leader notices that the last deadline is gone. Its followers go on estimating its time while the group
    /// is idle, so it must not stop counting.
    /// </summary>
    [Fact]
    public void A_row_that_is_written_after_idle_time_does_not_expire_early_under_the_next_leader()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Limits = new StoreLimits { SessionTimeoutMilliseconds = 20_000 },
            Replica = new ReplicaOptions { SilenceAfter = Seconds(60) },
        });
        KvClient earlier = cluster.CreateClient(), client = cluster.CreateClient();
        cluster.Run(() => earlier.PutAsync("a", "1", Seconds(2)));
        cluster.Run(() => earlier.DeleteAsync("a"));
        NodeName leader = cluster.Leader();
        cluster.RunFor(Seconds(30));
        Assert.Equal(0, cluster.ReplicaOn(leader).State.SessionCount);

        cluster.Run(() => client.PutAsync("b", "1")); // Opens a session.
        RequireLeaseOutlives(leader, cluster, client);
    }

    [Fact]
    public void A_new_leader_does_not_resume_from_an_estimate_that_has_drifted_for_minutes()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions());
        KvClient client = cluster.CreateClient();
        cluster.Run(() => client.PutAsync("a", "1", Seconds(2)));
        cluster.Run(() => client.DeleteAsync("a"));
        NodeName leader = cluster.Leader();
        NodeName[] followers = [.. cluster.Nodes.Keys.Where(node => node != leader)];

        // The group is silent and logs no time. The client's session survives.
        foreach (NodeName follower in followers) cluster.ClockOf(follower).Rate = 1.004;
        cluster.RunFor(Seconds(135));
        foreach (NodeName follower in followers) cluster.ClockOf(follower).Rate = 1;

        RequireLeaseOutlives(leader, cluster, client);
    }

    /// <summary>
    /// Writes a row and crashes the leader. The followers receive the row and the leader's time, but apply them only
    /// under the next leader.
    /// </summary>
    private static void RequireLeaseOutlives(NodeName leader, StoreCluster cluster, KvClient client)
    {
        cluster.Network.Filter = (_, to, _) => to != leader;
        Running<bool> lease = cluster.Begin(() => Lease.FollowAsync(cluster, client, "z", Seconds(10)));
        cluster.RunFor(Seconds(0.3));
        cluster.CrashNode(leader);

        ExpiryTests.RequireAll(cluster, [lease]);
    }

    private static (StoreCluster Cluster, KvClient Client, Replica Leader) StartWithDeadline()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions());
        KvClient client = cluster.CreateClient();
        cluster.Run(() => client.PutAsync("a", "1", Seconds(600)));
        return (cluster, client, cluster.ReplicaOn(cluster.Leader()));
    }

    private static Task<MergeAnswer> FreezeAsync(Replica leader) =>
        leader.FreezeAsync(new MergeId(1), SplitClusterTests.Second, leader.Descriptor.RangeVersion);

    /// <summary>Restarts the leader, and returns once it serves again. No other replica leads meanwhile.</summary>
    private static NodeName RestartAndElectLeader(StoreCluster cluster)
    {
        NodeName leader = cluster.Leader();
        Term before = cluster.ReplicaOn(leader).Core.Term;
        cluster.Network.Filter = (from, _, frame) => from == leader || !AsksForVotes(frame.Span);
        cluster.CrashNode(leader);
        cluster.StartNode(leader);
        cluster.RunUntil(() => cluster.Nodes.GetValueOrDefault(leader)?.Find(First)?.State.LastApplied.Term > before,
            Seconds(20), "the restarted node leads again");
        Assert.Equal(leader, cluster.Leader());
        return leader;
    }

    private static bool AsksForVotes(ReadOnlySpan<byte> frame)
    {
        if (FrameReader.TryOpen(frame, out _, out FrameReader reader) != FrameStatus.Ok) return false;
        while (reader.TryReadNext(out _, out RaftMessage? message, out _))
            if (message is PreVote or RequestVote) return true;
        return false;
    }
}
