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
}
