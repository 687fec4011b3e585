using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.Mutations;

/// <summary>Nodes that are busy, overloaded or slow.</summary>
public sealed class StrainMutations
{
    private const int Groups = 6;

    [Fact]
    public void Detects_an_election_while_a_busy_leader_pauses() => Mutation.IsFound(
        FaultPoint.BusyLeaderDeposed, "an election", faults => PauseBusyNodes(faults, isSilent: false));

    [Fact]
    public void The_pauses_of_a_busy_node_do_not_wake_its_silent_groups() => PauseBusyNodes(faults: default, isSilent: true);

    [Fact]
    public void A_busy_follower_does_not_delay_the_replacement_of_an_idle_leader()
    {
        StoreCluster cluster = Start(seed: 1, isSilent: false);
        (NodeName leader, NodeName busy) = (cluster.Leader(), cluster.Followers()[0]);
        KeepBusy(cluster, busy, seconds: 1);
        cluster.CrashNode(leader);
        KeepBusy(cluster, busy, seconds: 1.1);
        Assert.NotEqual(leader, cluster.Leader());
    }

    [Fact]
    public void Detects_followers_that_wait_for_a_busy_leader_that_was_killed() => Mutation.IsFound(
        FaultPoint.ClosedConnectionIgnored, "has no leader",
        faults => KillBusyLeader(seed: 1, faults, isSilent: false));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_killed_leader_is_replaced_as_soon_as_ever_although_all_nodes_are_busy(bool isSilent)
    {
        for (int seed = 2; seed < 8; seed++) KillBusyLeader(seed, faults: default, isSilent);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_closed_connection_of_a_node_that_is_still_heard_causes_no_election(bool isSilent)
    {
        StoreCluster cluster = Start(seed: 1, isSilent: isSilent, balances: false);
        long before = Elections(cluster);
        for (int turn = 0; turn < 60; turn++)
        {
            cluster.CloseConnections(cluster.Names[turn % cluster.Names.Count]);
            cluster.RunFor(Seconds(0.07));
        }
        Assert.Equal(before, Elections(cluster));
    }

    [Theory]
    [InlineData("crashes", 6)]
    [InlineData("receives nothing", 7.5)]
    [InlineData("sends nothing", 6)]
    [InlineData("has a hung disk", 5.5)]
    public void A_busy_leader_that_fails_is_replaced_within_seconds(string failure, double seconds)
    {
        StoreCluster cluster = Start(seed: 2);
        NodeName leader = cluster.Leader();
        KeepBusy(cluster, leader, seconds: 1);
        NodeName[] others = cluster.Followers();
        foreach (NodeName other in others)
        {
            if (failure == "receives nothing") cluster.Network.Cut(other, leader);
            if (failure == "sends nothing") cluster.Network.Cut(leader, other);
        }
        if (failure == "has a hung disk") cluster.Disks[leader].HangFlushes();
        _ = cluster.ReplicaOn(leader).ExecuteAsync(Unsessioned(Operation.OpenSession(60_000)));
        if (failure == "crashes") cluster.CrashNode(leader);
        KeepBusy(cluster, leader, seconds);
        Assert.Contains(others, other => cluster.ReplicaOn(other).Status.Role == "leader");
    }

    [Theory]
    [InlineData(1, 3, true)]
    [InlineData(2, 3, false)]
    [InlineData(3, 5, true)]
    [InlineData(4, 5, false)]
    public void A_slow_node_is_named_and_gives_up_its_leaders_until_it_is_quick_again(int seed, int nodes, bool pauses)
    {
        StoreCluster cluster = Start(seed, nodes: nodes);
        NodeName slow = cluster.Leader();
        var random = new Random(seed);
        if (!pauses) cluster.Network.Filter = (from, to, _) => (from != slow && to != slow) || random.Next(10) > 0;
        RunPausing(cluster, pauses ? [slow] : [], seconds: 40);
        Assert.Equal([slow], SlowNodes(cluster));
        Assert.Equal(0, LedBy(cluster, slow));

        cluster.Network.Filter = null;
        cluster.RunFor(Seconds(50));
        Assert.Empty(SlowNodes(cluster));
        Assert.NotEqual(0, LedBy(cluster, slow));
    }

    [Fact]
    public void Detects_a_slow_node_among_equally_slow_ones() => Mutation.IsFound(
        FaultPoint.SlowWithoutComparison, "is named", faults =>
    {
        StoreCluster cluster = Start(seed: 1, faults);
        int[] before = [.. cluster.Names.Select(node => LedBy(cluster, node))];
        cluster.Network.Faults = new NetworkFaults { Delay = (Seconds(0.001), Seconds(0.08)) };
        cluster.RunFor(Seconds(60));
        Assert.True(SlowNodes(cluster) is [], "a node is named");
        Assert.Equal(before, cluster.Names.Select(node => LedBy(cluster, node)));
    });

    [Theory]
    [InlineData(0)]
    [InlineData(2.5)]
    [InlineData(20)]
    public void A_node_that_is_distant_or_was_away_once_is_not_slow(double awaySeconds)
    {
        StoreCluster cluster = Start(seed: 1);
        NodeName node = cluster.Leader();
        foreach (NodeName other in cluster.Followers()) cluster.Network.Slow(node, other, Seconds(0.06), Seconds(0.06));
        cluster.RunFor(Seconds(20));
        cluster.Pause(node);
        cluster.RunFor(Seconds(awaySeconds));
        cluster.Resume(node);
        cluster.RunFor(Seconds(25));
        Assert.Empty(SlowNodes(cluster));
    }

    [Theory]
    [InlineData(true, "the disk is the limit")]
    [InlineData(false, "replication is the limit")]
    public void A_leader_whose_clients_wait_for_room_is_overloaded_and_names_the_resource(bool hasSlowDisks, string limit)
    {
        StoreCluster cluster = Start(seed: 1);
        StoreNode leader = cluster.Nodes[cluster.Leader()];
        if (!hasSlowDisks) cluster.Network.Faults = new NetworkFaults { Delay = (Seconds(0.12), Seconds(0.12)) };
        foreach (SimulatedDisk disk in cluster.Disks.Values.Where(_ => hasSlowDisks))
            disk.Latency = _ => new ValueTask(Task.Delay(Seconds(0.1), cluster.Time));
        byte[] value = new byte[100_000];
        foreach (KvClient client in Enumerable.Range(0, 24).Select(_ => cluster.CreateClient(new() { Timeout = Seconds(8) })))
            for (int put = 0; put < 40; put++) cluster.Begin(() => client.PutAsync(new byte[] { 1 }, value));
        Assert.Null(leader.GetStatus().Health!.WhyOverloaded);
        cluster.RunFor(Seconds(5));
        Assert.StartsWith(limit, leader.GetStatus().Health!.WhyOverloaded);
        cluster.RunFor(Seconds(8));
        Assert.Null(leader.GetStatus().Health!.WhyOverloaded);
    }

    [Fact]
    public void Detects_an_overload_that_stays_hidden_in_the_queue_of_a_single_client() => Mutation.IsFound(
        FaultPoint.BacklogNotTold, "the leader knows of no overload", faults =>
    {
        StoreCluster cluster = Start(seed: 1);
        StoreNode leader = cluster.Nodes[cluster.Leader()];
        foreach (SimulatedDisk disk in cluster.Disks.Values) disk.Latency = _ => new ValueTask(Task.Delay(Seconds(0.1), cluster.Time));
        KvClient client = cluster.CreateClient(new() { Timeout = Seconds(8), Faults = faults });
        byte[] value = new byte[100_000];
        for (int put = 0; put < 150; put++) cluster.Begin(() => client.PutAsync(new byte[] { 1 }, value));
        cluster.RunFor(Seconds(5));
        Assert.True(leader.GetStatus().Health!.WhyOverloaded is not null, "the leader knows of no overload");
        Assert.StartsWith("the disk is the limit", leader.GetStatus().Health!.WhyOverloaded);
        cluster.RunFor(Seconds(8));
        Assert.Null(leader.GetStatus().Health!.WhyOverloaded);
    });

    [Theory]
    [InlineData(false, 0.04, true)]
    [InlineData(true, 0.04, false)]
    [InlineData(true, 0.3, true)]
    public void An_overloaded_node_is_slow_only_if_it_is_very_late(bool isOverloaded, double pauseSeconds, bool isSlow)
    {
        StoreCluster cluster = Start(seed: 1);
        NodeName node = cluster.Leader();
        for (TimeSpan end = cluster.Time.Now + Seconds(30); cluster.Time.Now < end;)
        {
            if (isOverloaded) cluster.Nodes[node].Control!.Strain!.NoteBacklog(BacklogNotice.LongWait);
            cluster.Pause(node);
            cluster.RunFor(Seconds(pauseSeconds));
            cluster.Resume(node);
            cluster.RunFor(Seconds(pauseSeconds / 4));
        }
        Assert.Equal(isSlow ? [node] : [], SlowNodes(cluster));
    }

    private static StoreCluster Start(int seed, FaultPoints faults = default, int nodes = 3, bool isSilent = true, bool balances = true)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Seed = (ulong)seed,
            Nodes = nodes,
            Groups = Groups,
            Controller = new() { IsBalanceOn = balances },
            Replica = new() { SilenceAfter = isSilent ? Seconds(1) : null },
            PerNode = node => node with { WatchesStrain = true, Faults = faults },
        });
        cluster.RunFor(Seconds(10));
        return cluster;
    }

    private static void PauseBusyNodes(FaultPoints faults, bool isSilent)
    {
        StoreCluster cluster = Start(seed: 1, faults, isSilent: isSilent, balances: false);
        long before = Elections(cluster);
        var random = new Random(1);
        for (int pause = 0; pause < 12; pause++)
        {
            NodeName[] paused = [.. cluster.Names.OrderBy(_ => random.Next()).Take(1 + (pause % 2))];
            foreach (NodeName node in paused) KeepBusy(cluster, node, seconds: 0.6);
            foreach (NodeName node in paused) cluster.Pause(node);
            cluster.RunFor(Seconds(1.5));
            foreach (NodeName node in paused) cluster.Resume(node);
        }
        Assert.True(Elections(cluster) == before, "a pause has caused an election");
    }

    /// <summary>Without the closed connection, no follower would campaign within four election timeouts.</summary>
    private static void KillBusyLeader(int seed, FaultPoints faults, bool isSilent)
    {
        StoreCluster cluster = Start(seed, faults, isSilent: isSilent);
        NodeName leader = cluster.Leader();
        foreach (NodeName node in cluster.Names) KeepBusy(cluster, node, seconds: 0.6);
        cluster.CrashNode(leader, CrashLoss.Nothing);
        // A connection delivers its last frames before it closes.
        cluster.RunFor(Seconds(0.01));
        cluster.CloseConnections(leader);
        cluster.RunFor(Seconds(1.85));
        Assert.True(cluster.AllGroupsHaveLeaders(), $"with seed {seed}, a group has no leader");
    }

    private static void KeepBusy(StoreCluster cluster, NodeName node, double seconds)
    {
        for (int tenth = 0; tenth < 10 * seconds; tenth++)
        {
            cluster.Nodes.GetValueOrDefault(node)?.Control!.Strain!.NoteBacklog(Seconds(0.2));
            cluster.RunFor(Seconds(0.1));
        }
    }

    private static void RunPausing(StoreCluster cluster, NodeName[] paused, int seconds)
    {
        for (int tenth = 0; tenth < 10 * seconds; tenth++)
        {
            foreach (NodeName node in paused) cluster.Pause(node);
            cluster.RunFor(Seconds(0.08));
            foreach (NodeName node in paused) cluster.Resume(node);
            cluster.RunFor(Seconds(0.02));
        }
    }

    private static long Elections(StoreCluster cluster) => cluster.Nodes.Values.Sum(node => node.Counters[StoreCount.TimeoutElections]);

    private static int LedBy(StoreCluster cluster, NodeName node) =>
        Enumerable.Range(1, Groups).Count(group => cluster.LeaderOf(new GroupId((uint)group)) == node);

    private static NodeName[] SlowNodes(StoreCluster cluster) =>
        [.. cluster.Names.Where(node => cluster.Nodes[node].GetStatus().Health!.WhySlow is not null)];
}
