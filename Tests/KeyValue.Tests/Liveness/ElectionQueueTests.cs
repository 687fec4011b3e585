using Orleans.Raft.Core;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Liveness;

/// <summary>A node with very many groups holds only some of their elections at a time.</summary>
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
