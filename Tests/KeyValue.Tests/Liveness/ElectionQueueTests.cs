using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Liveness;

/// <summary>A node with very many groups holds only some of their elections at a time.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class ElectionQueueTests
{
    private const int Groups = 900;

    [Fact]
    public void Replicas_without_a_majority_take_turns_and_all_find_a_leader_once_it_is_back()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Groups = Groups });
        foreach (NodeName name in cluster.Names) cluster.CrashNode(name);
        foreach (NodeName name in cluster.Names) cluster.StartNode(name);
        cluster.RunUntil(
            () => cluster.Nodes.Count == 3 && cluster.Nodes.Values.All(node => node.Replicas.Count == Groups),
            Seconds(10), "all replicas are open");
        StoreNode alone = cluster.Nodes[cluster.Names[0]];
        cluster.Isolate(alone.Name);

        cluster.RunFor(Seconds(5));
        HashSet<GroupId> hadTurn = [];
        for (int step = 0; step < 12; step++)
        {
            cluster.RunFor(Seconds(1) / 2);
            GroupId[] awake = [.. alone.Replicas.Where(replica => !replica.IsAsleep).Select(replica => replica.Group)];
            Assert.InRange(awake.Length, 1, Groups / 2);
            hadTurn.UnionWith(awake);
        }
        Assert.Equal(Groups, hadTurn.Count);

        cluster.Network.Heal();
        cluster.RunFor(Seconds(10));
        Assert.All(cluster.Nodes.Values.SelectMany(node => node.Replicas), replica => Assert.NotNull(replica.Leader));
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public void Queued_elections_wait_while_many_replicas_open_but_not_for_a_slow_disk()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Groups = 1500 });
        NodeName name = cluster.Names[0];
        foreach (NodeName other in cluster.Names) cluster.CrashNode(other);
        // Each replica opens with one flush.
        TimeSpan flush = Seconds(0.001);
        foreach (NodeName node in cluster.Names)
        {
            cluster.Disks[node].Latency = operation => operation.Kind == DiskOperationKind.Flush
                ? new ValueTask(cluster.Time.AfterAsync(flush))
                : ValueTask.CompletedTask;
            cluster.StartNode(node);
        }

        RunUntilOpen(700);
        HashSet<Replica> queued = [.. cluster.Nodes[name].Replicas.Where(replica => replica.Silence.Election.IsWaiting)];
        Assert.NotEmpty(queued);
        RunUntilOpen(1000);
        Assert.All(queued, replica => Assert.True(replica.Silence.Election.IsWaiting));

        flush = Seconds(0.5);
        cluster.RunUntil(() => queued.Any(replica => !replica.Silence.Election.IsWaiting), Seconds(3), "elections begin");

        void RunUntilOpen(int count) => cluster.RunUntil(
            () => cluster.Nodes.TryGetValue(name, out StoreNode? node) && node.Replicas.Count >= count, Seconds(30), $"{count} are open");
    }

    [Fact]
    public void Groups_fall_silent_sooner_while_many_leaders_of_a_node_are_awake()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Groups = Groups });
        cluster.RunFor(Seconds(15));
        Replica[] leaders = [.. cluster.Nodes[cluster.Names[0]].Replicas.Where(replica => replica.Status.Role == "leader")];

        int most = new ReplicaOptions().MostAwakeLeaders;
        Assert.Equal(most, CountAwakeAfterReads(most));
        Assert.InRange(CountAwakeAfterReads(2 * most), 0, most);

        // As under overload, answers take longer than a heartbeat interval.
        cluster.Network.Faults = new NetworkFaults { Delay = (Seconds(0.08), Seconds(0.08)) };
        Assert.InRange(CountAwakeAfterReads(2 * most, seconds: 3), 0, most);
        Assert.All(leaders, leader => Assert.Equal("leader", leader.Status.Role));

        int CountAwakeAfterReads(int groups, double seconds = 0.7)
        {
            cluster.RunFor(Seconds(3));
            var read = new ReadBatchWriter();
            read.AddScan(ColumnFamily.Default, [], [], limit: 1, reverse: false);
            var request = new GroupRequest(RequestKind.LinearizableRead, read.ToArray());
            cluster.Run(() => Tasks.AwaitAllAsync([.. leaders[..groups].Select(leader => leader.ExecuteAsync(request))]));
            cluster.RunFor(Seconds(seconds));
            return leaders.Count(leader => !leader.IsAsleep);
        }
    }

    [Fact]
    public void Silent_followers_wake_in_turn_and_all_have_leaders_after_a_partition_and_after_restarts()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Groups = Groups });
        StoreNode node = cluster.Nodes[cluster.Names[0]];
        WaitForSilence();

        cluster.Isolate(node.Name);
        cluster.RunUntil(() => node.Replicas.Any(replica => !replica.Core.IsSilent), Seconds(2), "followers wake");
        cluster.RunFor(Seconds(0.05));
        Assert.Contains(node.Replicas, replica => replica.Core.IsSilent && replica.Silence.Election.IsWaiting);
        cluster.Network.Heal();
        WaitForSilence();

        NodeName[] others = [.. cluster.Names.Skip(1)];
        foreach (NodeName other in others) cluster.CrashNode(other);
        cluster.RunFor(Seconds(0.75));
        foreach (NodeName other in others) cluster.StartNode(other);
        WaitForSilence();

        void WaitForSilence()
        {
            cluster.RunFor(Seconds(15));
            Assert.All(cluster.Nodes.Values.SelectMany(one => one.Replicas), replica => Assert.Equal((true, "leader"),
                (replica.Core.IsSilent, cluster.ReplicaOn(replica.Leader!.Value, replica.Group).Status.Role)));
        }
    }
}
