using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.PlatformStage;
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

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_node_that_missed_a_join_elects_a_controller_with_the_new_node(bool wasDown, bool newNodeRestarts) =>
        ElectAfterMissedJoin(wasDown, newNodeRestarts, default);

    [Fact]
    public void Only_a_current_replica_of_the_meta_group_makes_a_stranger_a_member()
    {
        StoreNode node = StoreCluster.Start(new StoreClusterOptions { Controller = new() }).Nodes[NodeAt(1)];
        FormationRecord record = node.Formation;
        GroupDescriptor meta = node.KnownMetaGroup!;
        var header = new FrameHeader(record.Cluster, new StoreId(new Guid(1, 1, 1, new byte[8])), node.Storage.StoreId);
        var newDisk = new Newcomer(NodeAt(2), new ReplicaId(5), ExpelledCount: 0);
        MissedJoins joins = node.MissedJoins;

        Assert.False(joins.TryAccept(header with { Cluster = default }, newDisk, record, meta));
        Assert.False(joins.TryAccept(header with { To = default }, newDisk, record, meta));
        Assert.False(joins.TryAccept(header, newDisk with { Name = node.Name }, record, meta));
        Assert.False(joins.TryAccept(header, newDisk, record, meta with { HighestReplica = newDisk.Replica }));
        Assert.False(joins.TryAccept(header, newDisk, record with { Expelled = [new(NodeAt(9), default)] }, meta));
        Assert.False(joins.TryAccept(header, newDisk with { ExpelledCount = 1 },
            record with { Expelled = [new(NodeAt(2), header.From)] }, meta));
        Assert.True(joins.TryAccept(header, newDisk, record, meta));
        Assert.False(joins.TryAccept(header, newDisk with { Replica = new ReplicaId(4) }, record, meta));
        Assert.Equal([record.Members[0], new(NodeAt(2), header.From), record.Members[2]],
            newDisk.AddTo(record.Members, header.From));
    }

    /// <summary>While node-3 is down or cut off, node-4 takes the place of node-2. Then node-1 and node-2 die.</summary>
    internal static void ElectAfterMissedJoin(bool wasDown, bool newNodeRestarts, FaultPoints faults)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Controller = new(), Faults = faults });
        if (wasDown) cluster.CrashNode(NodeAt(3));
        else cluster.Network.Isolate(NodeAt(3), [.. cluster.Names, NodeAt(4)]);
        cluster.StartJoiningNode(NodeAt(4));
        cluster.RunUntil(() => cluster.IsFormed(NodeAt(4)), Seconds(30), "node-4 has joined");
        cluster.RunFor(Seconds(5));
        foreach (GroupId group in new[] { First, GroupId.Meta })
            Assert.Equal(AdministrationStatus.Done,
                cluster.Complete(new MoveReplicaRequest(group, NodeAt(2), NodeAt(4))).Status);
        cluster.Put(cluster.CreateClient(), "key", "kept");
        cluster.RunFor(Seconds(1));
        cluster.CrashNode(NodeAt(1));
        cluster.CrashNode(NodeAt(2));
        if (newNodeRestarts)
        {
            cluster.CrashNode(NodeAt(4));
            cluster.StartNode(NodeAt(4));
        }
        cluster.RunFor(Seconds(1));

        if (wasDown) cluster.StartNode(NodeAt(3));
        else cluster.Network.Heal();

        cluster.RunUntil(() => cluster.IsFormed(NodeAt(3)) && cluster.LeaderOf(GroupId.Meta) is not null,
            Seconds(20), "the two have elected a controller");
        Assert.Equal("kept", cluster.Get(cluster.CreateClient(), "key"));
    }
}
