using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

using static Orleans.Raft.KeyValue.Tests.PlatformStage;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>A platform stops and replaces nodes, and no administrator helps.</summary>
public sealed class SelfRepairTests
{
    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void Every_node_is_replaced_by_an_empty_one_that_is_ready_only_when_filled(bool keepsName, bool isKilled)
    {
        var stage = new PlatformStage(nodes: 3);
        for (int number = 1; number <= 3; number++)
        {
            if (isKilled) stage.Cluster.CrashNode(NodeAt(number));
            else Assert.All(stage.Stop(NodeAt(number)), Assert.Null);
            stage.Cluster.RunFor(Seconds(1));
            stage.StartEmpty(NodeAt(keepsName ? number : number + 3));
            Assert.True(stage.IsWhole);
        }
        stage.RequireData();
        if (keepsName) return;
        stage.Cluster.RunUntil(() => stage.Cluster.Nodes[NodeAt(4)].Directory.Nodes.Count == 3, Seconds(50),
            "the old names are forgotten");
    }

    [Fact]
    public void A_new_node_that_stops_before_it_is_filled_never_says_that_it_is()
    {
        var stage = new PlatformStage(nodes: 3);
        StoreCluster cluster = stage.Cluster;
        stage.Stop(NodeAt(1));
        cluster.StartJoiningNode(NodeAt(4));
        cluster.RunUntil(() => cluster.IsFormed(NodeAt(4)) && cluster.Nodes[NodeAt(4)].OwnGroups.Count > 0, Seconds(30),
            "the first replica arrives");
        cluster.CrashNode(NodeAt(2));
        cluster.CrashNode(NodeAt(3));
        cluster.BeginStop(NodeAt(4), Seconds(5));
        cluster.RunFor(Seconds(10));
        Assert.NotNull(cluster.Nodes[NodeAt(4)].WhyNotFilled);
    }

    [Fact]
    public void A_new_node_stays_new_across_restarts_until_it_is_filled()
    {
        var stage = new PlatformStage(nodes: 3);
        StoreCluster cluster = stage.Cluster;
        stage.RestartAllDuringRefill();
        Assert.True(stage.IsWhole);

        // A filled node must not hasten the replacement of others at its next start.
        cluster.RunFor(Seconds(1));
        cluster.CrashNode(NodeAt(4));
        cluster.StartNode(NodeAt(4));
        cluster.RunUntil(() => cluster.IsFormed(NodeAt(4)), Seconds(10), "node-4 is back");
        Assert.False(cluster.Nodes[NodeAt(4)].Formation.IsUnfilled);
    }

    [Fact]
    public void A_new_node_without_room_is_not_ready_while_a_group_lacks_a_replica()
    {
        var stage = new PlatformStage(nodes: 3);
        ModelNode full = new(NodeAt(4)) { IsNew = true, Space = SpaceState.Full };
        var model = new ClusterModel([new(NodeAt(1)), new(NodeAt(2)), new(NodeAt(3), SilentFor: Seconds(60)), full],
            [.. stage.Groups.Select(group => new ModelGroup(group, NodeAt(1)))]);

        Assert.Contains("must first get a replica on node-4", new ClusterOutlook(model, new()).WhyNotFilled(NodeAt(4)));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Every_node_is_replaced_by_one_that_starts_first()
    {
        var stage = new PlatformStage(nodes: 3);
        for (int number = 1; number <= 3; number++)
        {
            stage.StartEmpty(NodeAt(number + 3));
            Assert.All(stage.Stop(NodeAt(number)), Assert.Null);
            stage.RequireMajorities();
        }
        stage.Cluster.RunUntil(() => stage.Cluster.Nodes[NodeAt(4)].Directory.Nodes.Count == 3, Seconds(60),
            "the old names are forgotten");
        Assert.True(stage.IsWhole);
        stage.RequireData();
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 3)]
    [InlineData(3, 5)]
    [InlineData(4, 5)]
    public void Two_of_five_nodes_stop_at_once_and_all_groups_are_whole_within_a_minute(int one, int other)
    {
        var stage = new PlatformStage(nodes: 5);

        Assert.All(stage.Stop(NodeAt(one), NodeAt(other)), Assert.Null);

        stage.RequireMajorities();
        stage.RequireData();
        stage.Cluster.RunUntil(() => stage.IsWhole, Seconds(50), "every group is whole");
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void A_node_whose_replicas_cannot_move_in_time_names_their_groups_and_keeps_its_data_valid()
    {
        var stage = new PlatformStage(nodes: 5);

        string?[] left = stage.Stop(Seconds(1), NodeAt(1), NodeAt(2));

        Assert.All(left, text => Assert.Matches("^g0, .*would lose the majority", text));
        stage.Cluster.RunFor(Seconds(120));
        stage.Cluster.StartNode(NodeAt(2));
        // If the restarted node becomes the controller, it has not heard of the other's stop, and waits ten minutes.
        stage.Cluster.RunUntil(() => stage.Cluster.IsFormed(NodeAt(2)) && stage.IsWhole, Seconds(670), "all is whole");
        stage.RequireData();
    }

    [Fact]
    public void A_stop_does_not_use_the_roll_call_of_an_earlier_notice()
    {
        var stage = new PlatformStage(nodes: 5);
        ClusterController controller = stage.Cluster.Nodes[stage.Cluster.Leader(GroupId.Meta)].Control!.Controller;
        // The notice of a node's last stop can outlast its first report after the restart.
        stage.Cluster.RunUntil(() =>
        {
            controller.Receive(NodeAt(4), new NodeNotice(IsStopping: true, IsNew: false));
            return controller.Registry!.Nodes[NodeAt(4)].RollCall is not null;
        }, Seconds(5), "a roll call has begun");
        stage.Cluster.RunFor(Seconds(10));

        stage.Cluster.CrashNode(NodeAt(5));
        stage.Stop(NodeAt(4));

        stage.RequireMajorities();
    }

    [Fact]
    public void Two_of_three_nodes_stop_at_once_and_no_group_shrinks()
    {
        var stage = new PlatformStage(nodes: 3);
        GroupDescriptor[] before = stage.Groups;

        Assert.Contains(stage.Stop(NodeAt(1), NodeAt(2)), text => text?.Contains("will have no majority") == true);

        stage.Cluster.RunFor(Seconds(100));
        Assert.Equal(before, stage.Groups);
        Assert.Contains("no majority", stage.Cluster.Nodes[NodeAt(3)].WhyNotRedundant);
    }

    [Fact]
    public void A_restart_within_half_a_minute_copies_nothing_and_shows_as_a_missing_replica()
    {
        var stage = new PlatformStage(nodes: 5);
        GroupDescriptor[] before = stage.Groups;
        Assert.Null(stage.Cluster.Nodes[NodeAt(5)].WhyNotRedundant);

        stage.Stop(NodeAt(1));
        stage.Cluster.RunFor(Seconds(30));
        Assert.Matches("^a replica is missing in g0, .*no answer comes from node-1, and the cluster waits 1. s more",
            stage.Cluster.Nodes[NodeAt(5)].WhyNotRedundant);
        Assert.True(stage.Cluster.IsReady(NodeAt(5)));
        stage.Cluster.StartNode(NodeAt(1));
        stage.Cluster.RunFor(Seconds(30));

        Assert.Equal(before, stage.Groups);
        Assert.Null(stage.Cluster.Nodes[NodeAt(5)].WhyNotRedundant);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(0.3)]
    public void All_nodes_stop_within_seconds_and_nothing_moves(double secondsApart)
    {
        var stage = new PlatformStage(nodes: 5);
        GroupDescriptor[] before = stage.Groups;
        StoreCluster cluster = stage.Cluster;
        TimeSpan start = cluster.Time.Now;
        Dictionary<NodeName, Running<string?>> stops = [];

        cluster.RunUntil(() =>
        {
            while (stops.Count < 5 && cluster.Time.Now >= start + Seconds(stops.Count * secondsApart))
                stops[NodeAt(stops.Count + 1)] = cluster.BeginStop(NodeAt(stops.Count + 1), Seconds(12));
            foreach ((NodeName name, Running<string?> stop) in stops)
                if (stop.HasEnded) cluster.CrashNode(name, CrashLoss.Nothing);
            return cluster.Nodes.Count == 0;
        }, Seconds(3), "all nodes have stopped");

        foreach (NodeName name in cluster.Names) cluster.StartNode(name);
        cluster.RunFor(Seconds(10));
        Assert.Equal(before, stage.Groups);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void A_killed_node_is_rebuilt_after_one_delay_and_forgotten_after_a_longer_one()
    {
        var stage = new PlatformStage(nodes: 4, new SelfRepairOptions { ForgetAfter = Seconds(700) });
        NodeName killed = stage.Cluster.Names.Last(name => name != stage.Cluster.Leader(GroupId.Meta));
        GroupDescriptor[] before = stage.Groups;
        stage.Cluster.CrashNode(killed);

        stage.Cluster.RunFor(Seconds(590));
        Assert.Equal(before, stage.Groups);
        stage.Cluster.RunFor(Seconds(100));
        Assert.Equal((true, NodeState.Gone), (stage.IsWhole, stage.StateOf(killed)));
        stage.Cluster.RunFor(Seconds(15));
        Assert.Equal(NodeState.Removed, stage.StateOf(killed));

        stage.Cluster.StartNode(killed);
        stage.Cluster.RunFor(Seconds(5));
        Assert.Contains("empty data directory", stage.Cluster.Nodes[killed].WhyReplaced);
    }

    [Fact]
    public void A_node_that_dies_at_its_admission_does_not_count_as_replaced_by_an_earlier_one()
    {
        var stage = new PlatformStage(nodes: 3);
        StoreCluster cluster = stage.Cluster;
        stage.StartEmpty(NodeAt(4));
        cluster.RunFor(Seconds(20));
        MetaRegistry registry = cluster.Nodes[cluster.Leader(GroupId.Meta)].Control!.Controller.Registry!;
        cluster.StartJoiningNode(NodeAt(5));
        cluster.RunUntil(() => registry.Nodes.ContainsKey(NodeAt(5)), Seconds(10), "node-5 is admitted");

        cluster.CrashNode(NodeAt(5));
        cluster.RunFor(Seconds(60));

        Assert.Equal(NodeState.Suspect, stage.StateOf(NodeAt(5)));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void A_new_disk_that_dies_at_its_admission_does_not_count_as_replaced_by_the_successor_of_the_old_one()
    {
        var stage = new PlatformStage(nodes: 3);
        StoreCluster cluster = stage.Cluster;
        NodeName controller = cluster.Leader(GroupId.Meta), lost = cluster.Names.First(name => name != controller);
        StoreId old = cluster.Nodes[lost].Storage.StoreId;
        cluster.CrashNode(lost);
        cluster.LoseDisk(lost);
        stage.StartEmpty(NodeAt(4));
        cluster.RunFor(Seconds(10));
        MetaRegistry registry = cluster.Nodes[cluster.Leader(GroupId.Meta)].Control!.Controller.Registry!;
        cluster.StartNode(lost);
        cluster.RunUntil(() => registry.Nodes[lost].Row.Store != old, Seconds(20), "the new disk is admitted");

        cluster.CrashNode(lost);
        cluster.RunFor(Seconds(60));

        Assert.Equal(NodeState.Suspect, stage.StateOf(lost));
    }

    [Fact]
    public void A_node_is_not_forgotten_while_a_group_has_a_replica_on_it()
    {
        var stage = new PlatformStage(nodes: 3, new SelfRepairOptions { ForgetAfter = Seconds(50) });
        stage.Stop(NodeAt(3));
        stage.Cluster.RunFor(Seconds(100));
        Assert.Contains("waits for a node that can take it", stage.Cluster.Nodes[NodeAt(1)].WhyNotRedundant);

        stage.Cluster.StartNode(NodeAt(3));
        stage.Cluster.RunFor(Seconds(3));

        Assert.Equal((true, NodeState.Up), (stage.IsWhole, stage.StateOf(NodeAt(3))));
    }

    [Fact]
    public void A_node_that_is_away_for_minutes_of_maintenance_is_not_forgotten()
    {
        var stage = new PlatformStage(nodes: 4);
        stage.Stop(NodeAt(4));
        stage.Cluster.RunFor(Seconds(200));

        stage.Cluster.StartNode(NodeAt(4));

        stage.Cluster.RunUntil(() => stage.Cluster.IsReady(NodeAt(4)), Seconds(5), "it is ready again");
        stage.Cluster.RunFor(Seconds(2));
        Assert.Equal(NodeState.Up, stage.StateOf(NodeAt(4)));
    }

    [Fact]
    public void An_empty_disk_waits_while_a_group_has_no_majority_and_is_told_why()
    {
        var stage = new PlatformStage(nodes: 3);
        StoreCluster cluster = stage.Cluster;
        cluster.CrashNode(NodeAt(2));
        cluster.CrashNode(NodeAt(3));
        cluster.LoseDisk(NodeAt(3));
        cluster.StartNode(NodeAt(3));
        cluster.RunFor(Seconds(20));
        Assert.Matches("g0 (needs a|has no) majority", cluster.Nodes[NodeAt(3)].WhyNotAdmitted);

        cluster.StartNode(NodeAt(2));

        cluster.RunUntil(() => cluster.IsReady(NodeAt(3)), Seconds(30), "it is refilled");
        stage.RequireData();
    }

    [Fact]
    public void A_setting_keeps_the_refusal_of_an_empty_disk()
    {
        StoreCluster cluster = new PlatformStage(nodes: 3, new SelfRepairOptions { RefillsEmptyDisks = false }).Cluster;
        cluster.CrashNode(NodeAt(3));
        cluster.LoseDisk(NodeAt(3));
        cluster.StartNode(NodeAt(3));

        cluster.RunUntil(() => cluster.StartFailure.ContainsKey(NodeAt(3)), Seconds(10), "it is refused");

        Assert.Contains("node replace node-3", cluster.StartFailure[NodeAt(3)].Message);
    }

    [Fact]
    public void A_short_start_without_its_disk_does_not_cost_a_node_that_disk_later()
    {
        var stage = new PlatformStage(nodes: 3);
        StoreCluster cluster = stage.Cluster;
        SimulatedDisk own = cluster.Disks[NodeAt(3)];
        cluster.CrashNode(NodeAt(3));
        cluster.LoseDisk(NodeAt(3));
        cluster.StartNode(NodeAt(3));
        cluster.RunFor(Seconds(1));
        cluster.CrashNode(NodeAt(3));
        cluster.RunFor(Seconds(20));

        cluster.Disks[NodeAt(3)] = own;
        cluster.StartNode(NodeAt(3));
        cluster.RunFor(Seconds(3));

        Assert.Equal((true, NodeState.Up), (stage.IsWhole, stage.StateOf(NodeAt(3))));
    }

    [Fact]
    public void A_directory_that_comes_back_after_its_name_was_refilled_is_refused()
    {
        var stage = new PlatformStage(nodes: 3);
        StoreCluster cluster = stage.Cluster;
        SimulatedDisk old = cluster.Disks[NodeAt(3)];
        cluster.CrashNode(NodeAt(3));
        stage.StartEmpty(NodeAt(3));
        cluster.CrashNode(NodeAt(3));

        cluster.Disks[NodeAt(3)] = old;
        cluster.StartNode(NodeAt(3));
        cluster.RunFor(Seconds(5));

        Assert.Contains("out of date", cluster.Nodes[NodeAt(3)].WhyReplaced);
        Assert.False(cluster.IsReady(NodeAt(3)));
        stage.RequireData();
    }

    [Fact]
    public void A_repeated_replacement_spares_the_new_disk_even_under_another_controller()
    {
        var stage = new PlatformStage(nodes: 5);
        StoreCluster cluster = stage.Cluster;
        StoreId lost = cluster.Nodes[NodeAt(5)].Storage.StoreId;
        var repeat = new ReplaceNodeRequest(NodeAt(5)) { Store = lost, IsRepeat = true };
        cluster.CrashNode(NodeAt(5));
        stage.StartEmpty(NodeAt(5));
        cluster.CrashNode(NodeAt(5));
        NodeName controller = cluster.Leader(GroupId.Meta);
        cluster.CrashNode(controller);
        cluster.StartNode(controller);
        cluster.RunFor(Seconds(20));

        Assert.Equal("node-5 is back with a new disk", cluster.Administer(repeat).Text);
        Assert.Equal(NodeState.Suspect, stage.StateOf(NodeAt(5)));
    }
}
