using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using Xunit;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Replication;

/// <summary>Tests how a node that is about to stop hands over the groups that it leads.</summary>
public class HandOverTests
{
    [Fact]
    public void A_node_hands_over_all_its_groups_by_one_election_each_well_within_the_timeout()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Groups = 6 });
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "k", "1");
        cluster.RunFor(Seconds(1));
        NodeName leaving = cluster.Leader();
        Replica[] led = [.. cluster.Nodes[leaving].Replicas.Where(r => r.Status.Role == "leader")];
        Dictionary<GroupId, Term> terms = led.ToDictionary(r => r.Group, r => r.Status.Term);
        Assert.Equal(led.Length, cluster.Nodes[leaving].HandOver());
        cluster.RunUntil(() => cluster.Nodes[leaving].HandOver() == 0, new ReplicaOptions().ElectionTimeout / 2,
            "all is handed over");
        cluster.RunUntil(() => led.All(r => cluster.LeaderOf(r.Group) is not null), Seconds(1), "all have leaders");
        foreach (Replica replica in led)
        {
            Assert.NotEqual(leaving, cluster.LeaderOf(replica.Group));
            Assert.Equal(terms[replica.Group].Value + 1, cluster.ReplicaOn(leaving, replica.Group).Status.Term.Value);
        }
        cluster.Put(client, "k", "2");
        Assert.Equal("2", cluster.Get(client, "k"));
    }

    [Fact]
    public void An_unreachable_follower_is_not_made_leader()
    {
        StoreCluster cluster = StoreCluster.Start();
        NodeName leaving = cluster.Leader();
        foreach (NodeName away in cluster.Followers())
        {
            cluster.Isolate(away);
            cluster.RunFor(2 * new ReplicaOptions().ElectionTimeout);
            NodeName heir = cluster.Names.Single(n => n != leaving && n != away);
            cluster.RunUntil(() => cluster.Nodes[leaving].HandOver() == 0, Seconds(1), $"{heir} inherits");
            cluster.WaitForLeader(leaving);
            Assert.Equal(heir, cluster.Leader());
            cluster.Network.Heal();
            cluster.RunFor(Seconds(2));
            cluster.Run(() => cluster.ReplicaOn(heir).TransferLeadershipAsync(leaving));
            cluster.WaitForLeader(heir);
        }
    }

    [Fact]
    public void Nothing_is_handed_over_if_no_other_replica_could_lead()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Nodes = 1 });
        Assert.Equal(0, cluster.Nodes[cluster.Leader()].HandOver());
        Assert.Equal(cluster.Names[0], cluster.Leader());
    }

    [Fact]
    public void A_node_neither_waits_for_nor_hands_over_to_nodes_that_are_about_to_stop_too()
    {
        StoreCluster cluster = StoreCluster.Start();
        NodeName leaving = cluster.Leader();
        NodeName[] followers = [.. cluster.Followers()];
        Assert.Equal(0, cluster.Nodes[leaving].HandOver(followers.Contains));
        cluster.RunFor(Seconds(1));
        Assert.Equal(leaving, cluster.Leader());
        cluster.RunUntil(() => cluster.Nodes[leaving].HandOver(node => node == followers[0]) == 0, Seconds(1),
            "the node that stays takes over");
        cluster.WaitForLeader(leaving);
        Assert.Equal(followers[1], cluster.Leader());
    }

    [Fact]
    public void A_group_whose_handover_fails_keeps_its_leader_and_serves()
    {
        StoreCluster cluster = StoreCluster.Start();
        NodeName leaving = cluster.Leader();
        cluster.RunFor(Seconds(1));
        // Drop every TimeoutNow from the leaving node.
        cluster.Network.Filter = (from, to, frame) => from != leaving || !LeadershipTests.Carries<TimeoutNow>(frame);
        Assert.Equal(1, cluster.Nodes[leaving].HandOver());
        cluster.RunFor(3 * new ReplicaOptions().ElectionTimeout);
        Assert.Equal(leaving, cluster.Leader());
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "k", "1");
        Assert.Equal("1", cluster.Get(client, "k"));
    }
}
