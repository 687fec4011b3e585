using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.Tests;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.PlatformStage;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in how a cluster follows a platform that stops and replaces its nodes.</summary>
public sealed class PlatformMutations
{
    [Fact]
    public void Detects_two_stops_that_are_agreed_as_if_each_were_alone() => Mutation.IsFound(
        FaultPoint.StopIgnoresOtherStops, "has lost its majority", faults =>
        {
            var stage = new PlatformStage(nodes: 5, faults: faults);
            stage.Stop(NodeAt(1), NodeAt(2));
            stage.RequireMajorities();
        });

    [Fact]
    public void Detects_a_new_node_that_is_ready_before_it_has_the_data() => Mutation.IsFound(
        FaultPoint.ReadyBeforeFilled, "has lost its majority", faults =>
        {
            var stage = new PlatformStage(nodes: 3, faults: faults);
            stage.Cluster.CrashNode(NodeAt(3));
            stage.Cluster.RunFor(Seconds(1));
            stage.StartEmpty(NodeAt(4));
            stage.Cluster.CrashNode(NodeAt(2));
            stage.RequireMajorities();
            stage.RequireData();
        });

    [Fact]
    public void Detects_a_new_node_that_is_ready_because_a_killed_one_is_not_suspected_yet() => Mutation.IsFound(
        FaultPoint.RollCallSkipped, "has lost its majority", faults =>
        {
            var stage = new PlatformStage(nodes: 3, faults: faults);
            NodeName[] others = [.. stage.Cluster.Names.Where(name => name != stage.Cluster.Leader(GroupId.Meta))];
            stage.Cluster.StartJoiningNode(NodeAt(4));
            stage.Cluster.RunUntil(() => stage.Cluster.IsFormed(NodeAt(4)), Seconds(30), "node-4 has joined");
            stage.Cluster.CrashNode(others[0]);
            stage.Cluster.RunUntil(() => stage.Cluster.IsReady(NodeAt(4)), Seconds(30), "node-4 is ready");
            stage.Cluster.CrashNode(others[1]);
            stage.RequireMajorities();
            stage.RequireData();
        });

    [Fact]
    public void Detects_a_new_node_that_is_ready_because_it_has_restarted() => Mutation.IsFound(
        FaultPoint.RestartCountsAsFilled, "is ready before it is filled", faults =>
        {
            var stage = new PlatformStage(nodes: 3, faults: faults);
            stage.RestartAllDuringRefill();
            Assert.True(stage.IsWhole, "node-4 is ready before it is filled");
        });

    [Fact]
    public void Detects_a_stop_that_is_agreed_because_a_killed_node_is_not_suspected_yet() => Mutation.IsFound(
        FaultPoint.RollCallSkipped, "has lost its majority", faults =>
        {
            var stage = new PlatformStage(nodes: 5, faults: faults);
            stage.Cluster.CrashNode(NodeAt(5));
            stage.Stop(NodeAt(4));
            stage.RequireMajorities();
            stage.RequireData();
        });

    [Fact]
    public void Detects_a_second_cluster_formed_by_a_founder_that_lost_its_disk() => Mutation.IsFound(
        FaultPoint.EmptyNodeFormsAnew, "belongs to a second cluster", faults =>
        {
            // The cluster grows from one node, which needs nobody's consent to form a cluster.
            StoreCluster cluster = new PlatformStage(nodes: 1, faults: faults).Cluster;
            cluster.StartJoiningNode(NodeAt(2));
            cluster.StartJoiningNode(NodeAt(3));
            cluster.RunFor(Seconds(20));
            cluster.CrashNode(NodeAt(1));
            cluster.LoseDisk(NodeAt(1));
            cluster.StartNode(NodeAt(1));
            cluster.RunUntil(() => cluster.IsFormed(NodeAt(1)), Seconds(30), "the founder is back");
            Assert.True(cluster.Nodes[NodeAt(1)].Formation.Cluster == cluster.Nodes[NodeAt(2)].Formation.Cluster,
                "node-1 belongs to a second cluster");
        });

    [Fact]
    public void Detects_an_empty_disk_that_replaces_the_last_copy_of_a_write() => Mutation.IsFound(
        FaultPoint.NeededDiskReplaced, "the only disk with an acknowledged write is refused", faults =>
        {
            var stage = new PlatformStage(nodes: 5, faults: faults);
            StoreCluster cluster = stage.Cluster;
            (NodeName lost, NodeName last) = (NodeAt(4), NodeAt(5));
            GroupDescriptor group = stage.Groups.First(g => g.Replicas.Count(r => r.Node == lost || r.Node == last) == 2);
            NodeName behind = group.Replicas.Single(replica => replica.Node != lost && replica.Node != last).Node;
            byte[] key = [.. group.Start, 1];
            KvClient client = cluster.CreateClient();
            cluster.CrashNode(behind);
            cluster.Run(() => client.PutAsync(key, key));
            cluster.CrashNode(lost);
            cluster.CrashNode(last);
            cluster.StartNode(behind);

            // The platform starts the node without its volume, and later with it.
            SimulatedDisk volume = cluster.Disks[last];
            cluster.LoseDisk(last);
            cluster.StartNode(last);
            cluster.RunFor(Seconds(40));
            cluster.CrashNode(last);
            cluster.Disks[last] = volume;
            cluster.StartNode(last);
            cluster.RunFor(Seconds(10));

            Assert.True(cluster.Nodes[last].WhyReplaced is null, "the only disk with an acknowledged write is refused");
            Assert.Equal(key, cluster.Run(() => client.GetAsync(key))?.ToArray());
        });

    [Fact]
    public void Detects_a_stopped_node_whose_replicas_are_never_rebuilt() => Mutation.IsFound(
        FaultPoint.StoppedNodeAwaitedForEver, "every group is whole", faults =>
        {
            var stage = new PlatformStage(nodes: 4, faults: faults);
            stage.Stop(NodeAt(1));
            stage.Cluster.RunUntil(() => stage.IsWhole, Seconds(60), "every group is whole");
        });
}
