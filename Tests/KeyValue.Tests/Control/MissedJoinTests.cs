using Orleans.Raft.Core;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Control;

public sealed class MissedJoinTests
{
    [Fact]
    public void A_node_that_missed_a_join_finds_the_controller_on_the_new_node()
    {
        var joined = new NodeName("node-5");
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Nodes = 4, Controller = new() });
        NodeName away = cluster.Names.Single(name => cluster.Nodes[name].Find(GroupId.Meta) is null);
        cluster.CrashNode(away);
        cluster.StartJoiningNode(joined);
        cluster.RunUntil(() => cluster.IsFormed(joined), Seconds(30), "the new node has joined");
        cluster.RunFor(Seconds(5));
        NodeName from = cluster.Names.First(name => name != away && name != cluster.Leader(GroupId.Meta));
        Assert.Equal(AdministrationStatus.Done, cluster.Complete(new MoveReplicaRequest(GroupId.Meta, from, joined)).Status);
        cluster.Run(() => cluster.TransferLeadershipAsync(GroupId.Meta, joined));
        cluster.RunUntil(() => cluster.LeaderOf(GroupId.Meta) == joined, Seconds(5), "the new node is the controller");

        cluster.StartNode(away);

        cluster.RunUntil(() => cluster.IsFormed(away) && cluster.Nodes[away].Directory.StoreOf(joined) is not null,
            Seconds(20), "the node that was away knows the new one");
        Assert.Equal(joined, cluster.LeaderOf(GroupId.Meta));
    }
}
