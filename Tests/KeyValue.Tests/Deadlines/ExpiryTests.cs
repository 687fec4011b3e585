using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Ranges;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using Xunit;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Deadlines;

/// <summary>Rows disappear when their time is up, whatever happens to their group.</summary>
public sealed class ExpiryTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_row_lives_until_its_deadline_and_is_gone_a_second_later_while_leaders_change(ulong seed)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Seed = seed });
        KvClient client = cluster.CreateClient();
        Running<bool>[] leases = [.. Enumerable.Range(0, 12).Select(i => cluster.Begin(() =>
            Lease.FollowAsync(cluster, client, $"k{i}", Seconds(0.05 + i))))];
        for (int i = 0; i < 4; i++)
        {
            cluster.RunFor(Seconds(1.3));
            NodeName old = cluster.Leader();
            if (i % 2 == 0)
            {
                cluster.CrashNode(old);
                cluster.WaitForLeader(old);
                cluster.StartNode(old);
            }
            else cluster.Run(() => cluster.TransferLeadershipAsync(First, cluster.Followers()[0]));
        }
        RequireAll(cluster, leases);
        cluster.WaitForEqualReplicas();
        Assert.Single(cluster.Names.Select(name => cluster.Run(() => cluster.ReplicaOn(name).DigestAsync())).Distinct());
    }

    [Fact]
    public void Deadlines_hold_while_the_group_is_split_and_merged()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        // This put opens a session, so the group writes its time to the log. After the pause, that time is stale.
        cluster.Put(client, "x", "1");
        cluster.RunFor(Seconds(10));
        Running<bool>[] leases = [.. new[] { "a", "b", "y", "z" }.Select((key, i) =>
            cluster.Begin(() => Lease.FollowAsync(cluster, client, key, Seconds(3 + (2 * i)))))];
        cluster.RunFor(Seconds(0.7));
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(cluster, First, "m", new GroupId(2)).Status);
        cluster.RunFor(Seconds(4));
        Assert.Equal(MergeOutcome.Taken,
            cluster.Run(() => new MergeDrive(cluster, new MergeId(1), new GroupId(2), First).RunAsync()));
        RequireAll(cluster, leases);
        Assert.Equal("1", cluster.Get(client, "x"));
    }

    [Fact]
    public void A_silent_group_wakes_when_a_row_is_due_and_falls_silent_again() => WakeForDeadlines(default);

    /// <summary>Throws if a check fails. The tests of deliberate bugs also run this scenario.</summary>
    internal static void WakeForDeadlines(FaultPoints faults)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Faults = faults });
        KvClient client = cluster.CreateClient();
        cluster.Run(() => client.PutAsync("a", "1", Seconds(30)));
        cluster.Run(() => client.PutAsync("b", "1", Seconds(60)));
        // Rewriting the row extends it beyond its first deadline.
        cluster.Run(() => client.PutAsync("a", "2", Seconds(90)));
        RequireAsleep();
        VersionedValue row = cluster.Run(() => client.ReadAsync("b"))!;
        Assert.InRange(row.TimeLeft!.Value, Seconds(50), Seconds(60));
        RequireAsleep();
        cluster.RunFor(Seconds(40));
        RequireAsleep();
        int sent = 0;
        cluster.Network.Sent = (_, _, frame) => sent += LivenessFrame.IsLivenessFrame(frame.Span) ? 0 : 1;
        cluster.RunFor(Seconds(10));
        Assert.Equal(0, sent);
        Assert.All(cluster.Names, name => Assert.Equal("2", Stale(name, "a")));
        cluster.RunFor(Seconds(10));
        Assert.All(cluster.Names, name => Assert.True(Stale(name, "b") is null, "b is there long after its time"));
        RequireAsleep();
        cluster.RunFor(Seconds(30));
        Assert.All(cluster.Names, name => Assert.Null(Stale(name, "a")));
        RequireAsleep();

        string? Stale(NodeName node, string key) =>
            cluster.Execute(cluster.ReplicaOn(node), ReadOf(key, RequestKind.StaleRead)).ValueText();

        void RequireAsleep() => cluster.RunUntil(() => cluster.Names.All(name => cluster.ReplicaOn(name).IsAsleep),
            Seconds(5), "the group is silent");
    }

    [Fact]
    public void A_deadline_counts_from_the_time_of_the_write_not_from_the_time_in_the_log() => CountFromTheWrite(default);

    /// <inheritdoc cref="WakeForDeadlines"/>
    internal static void CountFromTheWrite(FaultPoints faults)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Faults = faults });
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "a", "1");
        cluster.RunFor(Seconds(14));
        cluster.Run(() => Lease.FollowAsync(cluster, client, "lease", Seconds(5)));
    }

    [Fact]
    public void No_read_finds_a_long_expired_row_even_if_no_leader_could_remove_it() => ReadAfterAnOutage(default);

    /// <inheritdoc cref="WakeForDeadlines"/>
    internal static void ReadAfterAnOutage(FaultPoints faults)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Faults = faults });
        KvClient client = cluster.CreateClient();
        cluster.Run(() => client.PutAsync("lease", "1", Seconds(2)));
        TimeSpan end = cluster.Time.Now + Seconds(2);
        // The isolated leader steps down long before the row expires.
        cluster.RunFor(Seconds(0.2));
        foreach (NodeName name in cluster.Names) cluster.Isolate(name);
        cluster.RunFor(Seconds(4));
        cluster.Network.Heal();
        cluster.WaitForLeader();
        TimeSpan late = cluster.Time.Now - end;
        GroupReply reply = Read();
        for (; reply.Only().Status == AnswerStatus.WrongRange; reply = Read())
            cluster.RunFor(TimeSpan.FromMilliseconds(1));
        Assert.True(reply.ValueText() is null, $"the lease was served {late.TotalSeconds:F2} s late");

        GroupReply Read() => cluster.Execute(cluster.ReplicaOn(cluster.Leader()), ReadOf("lease"));
    }

    [Fact]
    public void Many_due_rows_are_removed_by_several_entries_so_that_other_writes_get_a_turn()
    {
        const int Rows = 4 * RowExpiry.MostRows;
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        StoreTransaction all = client.Transaction();
        for (int i = 0; i < Rows; i++) all.Put($"k{i:D5}", "1", Seconds(5));
        long version = cluster.Run(() => all.CommitAsync()).Versions[0];
        cluster.RunFor(Seconds(4.5));
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        Assert.Equal((Rows, version), (leader.State.KeyCount, leader.State.LastVersion));
        cluster.RunFor(Seconds(0.7));
        Assert.Equal((0, version + 4), (leader.State.KeyCount, leader.State.LastVersion));
    }

    [Fact]
    public void A_restart_of_all_nodes_loses_at_most_a_minute_of_a_silent_groups_time()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        cluster.Run(() => client.PutAsync("a", "1", Seconds(600)));
        cluster.RunFor(Seconds(200));
        foreach (NodeName name in cluster.Names) cluster.CrashNode(name);
        foreach (NodeName name in cluster.Names) cluster.StartNode(name);
        cluster.WaitForLeader();
        Assert.InRange(cluster.Run(() => client.ReadAsync("a"))!.TimeLeft!.Value, Seconds(390), Seconds(460));
    }

    internal static void RequireAll(StoreCluster cluster, Running<bool>[] leases)
    {
        cluster.RunUntil(() => leases.All(lease => lease.HasEnded), Seconds(60), "all readers have ended");
        Assert.All(leases, lease => Assert.True(lease.Result));
    }
}
