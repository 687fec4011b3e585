using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using Xunit;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Formation;

/// <summary>Tests a node that wants to form a cluster with nodes that have already formed one without it.</summary>
public class LateNodeTests
{
    private static readonly NodeName s_late = new("node-0");

    [Fact]
    public void A_late_node_joins_if_allowed_and_the_others_can_restart_with_its_configuration()
    {
        StoreCluster cluster = Start(joinsIfFormed: true);
        cluster.StartJoiningNode(s_late);
        cluster.RunUntil(() => cluster.Nodes.TryGetValue(s_late, out StoreNode? node)
            && node.Formed.IsCompletedSuccessfully, Seconds(10), "it is let in");
        cluster.RunUntil(() => cluster.Nodes.Values.All(node => node.Formation.Members.Count == 4), Seconds(10),
            "all know it");
        foreach (NodeName node in (NodeName[])[.. cluster.Names, s_late])
        {
            cluster.CrashNode(node);
            cluster.StartNode(node);
            cluster.RunUntil(() => cluster.Nodes.TryGetValue(node, out StoreNode? started)
                && started.Formed.IsCompletedSuccessfully, Seconds(10), $"{node} is back");
        }
        Assert.Equal("v", cluster.Get(cluster.CreateClient(), "k"));
    }

    /// <summary>If no cluster existed yet, the first late node would be the node that decides its formation.</summary>
    [Fact]
    public void One_late_node_does_not_answer_another_on_behalf_of_the_cluster()
    {
        NodeName other = new("node-9");
        StoreCluster cluster = Start(joinsIfFormed: true);
        // Cut the links between node-9 and the cluster's members, in both directions.
        foreach (NodeName node in cluster.Names) cluster.Network.Cut(node, other);
        cluster.Network.Cut(other, cluster.Names[0]);
        foreach (NodeName node in cluster.Names.Skip(1)) cluster.Network.Cut(other, node);
        cluster.StartJoiningNode(other);
        cluster.StartJoiningNode(s_late);
        cluster.RunUntil(() => cluster.Nodes.TryGetValue(s_late, out StoreNode? node)
            && node.Formed.IsCompletedSuccessfully, Seconds(10), "the first is let in");
        cluster.RunFor(Seconds(2));
        Assert.False(cluster.Nodes[other].Formed.IsCompleted);
        cluster.Network.Heal();
        cluster.RunUntil(() => cluster.Nodes[other].Formed.IsCompletedSuccessfully, Seconds(10), "so is the other");
    }

    [Fact]
    public void A_late_node_is_refused_if_it_may_not_join()
    {
        StoreCluster cluster = Start(joinsIfFormed: false);
        cluster.StartJoiningNode(s_late);
        cluster.RunUntil(() => cluster.Nodes.TryGetValue(s_late, out StoreNode? node) && node.Formed.IsFaulted,
            Seconds(10), "it is refused");
        Assert.Contains("node-0 is not a member of cluster",
            cluster.Nodes[s_late].Formed.Exception!.InnerException!.Message, StringComparison.Ordinal);
    }

    /// <summary>
    /// A member may restart with a different list of nodes, but the rest of its formation plan must stay the same.
    /// </summary>
    [Fact]
    public void Different_groups_are_refused_even_if_the_node_may_join()
    {
        int? groups = null;
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            PerNode = options => options with { JoinsIfFormed = true, Groups = groups ?? options.Groups },
        });
        NodeName node = cluster.Names[0];
        groups = 7;
        cluster.CrashNode(node);
        cluster.StartNode(node);
        cluster.RunUntil(() => cluster.StartFailure.ContainsKey(node)
            || (cluster.Nodes.TryGetValue(node, out StoreNode? started) && started.Formed.IsFaulted), Seconds(10),
            "it is refused");
        Exception refused = cluster.StartFailure.GetValueOrDefault(node)
            ?? cluster.Nodes[node].Formed.Exception!.InnerException!;
        Assert.Contains("groups against 7", refused.Message, StringComparison.Ordinal);
    }

    /// <summary>The nodes form a cluster of three; from then on all are configured for four.</summary>
    private static StoreCluster Start(bool joinsIfFormed)
    {
        bool hasFormed = false;
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Controller = new ControllerOptions(),
            PerNode = options => options with
            {
                Nodes = hasFormed ? [.. options.Nodes.Append(options.Name).Append(s_late).Distinct()] : options.Nodes,
                Joins = false,
                JoinsIfFormed = joinsIfFormed,
            },
        });
        cluster.Put(cluster.CreateClient(), "k", "v");
        hasFormed = true;
        return cluster;
    }
}
