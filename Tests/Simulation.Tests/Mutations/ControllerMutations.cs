using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in the controller's view of the cluster and in the orders that it sends.</summary>
public sealed class ControllerMutations
{
    private static readonly NodeName[] s_nodes = [new("node-1"), new("node-2"), new("node-3")];

    [Fact]
    public void Detects_a_controller_that_accepts_a_stale_group_descriptor() => Mutation.IsFound(
        FaultPoint.StaleDescriptorAccepted, "the map went back", faults =>
    {
        var registry = new MetaRegistry(new Term(1), new MetaState(), new PlacementOptions(), default, faults: faults);
        FormationPlan plan = FormationPlan.Create(s_nodes, [], new StoreLimits());
        registry.Found(new FormationRecord(default,
            [.. s_nodes.Select((node, i) => new FormationNode(node, new StoreId(new Guid(i + 1, 1, 1, new byte[8]))))],
            plan.Groups, plan.Limits), isBalanceOn: true, default);
        GroupDescriptor before = plan.Groups[0];
        GroupDescriptor lower = before with { End = "m"u8.ToArray(), RangeVersion = 2 };
        GroupDescriptor upper = before with { Group = new GroupId(2), Start = "m"u8.ToArray(), RangeVersion = 2 };
        Tell(s_nodes[0], 1, lower);
        Tell(s_nodes[0], 2, upper);
        // A former leader that has not applied the split reports the old descriptor.
        Tell(s_nodes[1], 1, before);
        Assert.True(registry.Groups[before.Group].Descriptor == lower && registry.StaleReports == 1,
            $"the map went back to {registry.Groups[before.Group].Descriptor}");

        void Tell(NodeName node, ulong number, GroupDescriptor group) => registry.Take(node, new NodeReport(1, number,
            default, "", IsFull: false, [new GroupReport(group, new Term(1), 1, 1, 0, null, [])], [], [], []), default);
    });

    [Fact]
    public void Detects_a_feature_level_raised_before_every_node_supports_it() => Mutation.IsFound(
        FaultPoint.LevelRisesTooEarly, "node-3 would not know what is logged", faults =>
    {
        var registry = new MetaRegistry(new Term(1), new MetaState(), new PlacementOptions(), default, faults: faults);
        FormationPlan plan = FormationPlan.Create(s_nodes, [], new StoreLimits());
        registry.Found(new FormationRecord(default,
            [.. s_nodes.Select((node, i) => new FormationNode(node, new StoreId(new Guid(i + 1, 1, 1, new byte[8]))))],
            plan.Groups, plan.Limits), isBalanceOn: true, default);
        foreach (NodeName node in s_nodes)
        {
            registry.Take(node, new NodeReport(1, 1, default, "", IsFull: true, [], [], [], [])
            {
                Level = node == new NodeName("node-3") ? 0 : FeatureLevel.Highest.Number,
            }, default);
        }
        registry.RaiseLevel(default);
        Assert.True(registry.Level == 0, "node-3 would not know what is logged");
    });

    [Fact]
    public void Detects_a_way_back_that_a_rollback_has_shortened() => Mutation.IsFound(
        FaultPoint.HoldOutlivesRollback, "the way back closed", faults =>
    {
        for (int seed = 0; seed < 20; seed++) new FormatHoldModel(seed, faults).Run();
    });

    [Fact]
    public void Detects_a_deposed_controller_that_still_answers() => Mutation.IsFound(
        FaultPoint.ReplacedControllerAnswers, "is cut off, and says who is there", faults =>
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Controller = new ControllerOptions(),
            Faults = faults,
        });
        Assert.Equal(3, cluster.Administer(new ListNodesRequest()).Nodes.Count);
        NodeName controller = cluster.Leader(GroupId.Meta);
        cluster.Isolate(controller);
        var request = new GroupRequest(RequestKind.Administer, AdministrationCodec.Encode(new ListNodesRequest()));
        GroupReply reply = cluster.Execute(cluster.ReplicaOn(controller, GroupId.Meta), request);
        Assert.True(reply.Status != GroupReplyStatus.Answered, $"{controller} is cut off, and says who is there");
    });

    [Fact]
    public void Detects_a_replaced_node_that_is_refused_for_ever() => Mutation.IsFound(
        FaultPoint.ReplacedNodeRefused, "it still does not hold that node-3 is back", faults =>
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Controller = new ControllerOptions { Placement = new PlacementOptions { GoneAfter = Seconds(30) } },
            Faults = faults,
        });
        NodeName lost = s_nodes[2];
        cluster.CrashNode(lost);
        cluster.LoseDisk(lost);
        cluster.RunUntil(() => cluster.Administer(new ReplaceNodeRequest(lost)).Status
            is not AdministrationStatus.Refused, Seconds(20), "it counts as lost");
        Assert.Equal(AdministrationStatus.Done, cluster.Complete(new ReplaceNodeRequest(lost)).Status);
        cluster.RunFor(Seconds(3));
        cluster.StartNode(lost);
        cluster.RunUntil(() => cluster.IsFormed(lost), Seconds(20), $"{lost} is back");
    });

    [Fact]
    public void Detects_two_voters_that_never_learn_of_each_other() => Mutation.IsFound(
        FaultPoint.NewcomerStaysUnknown, "the two have elected a controller",
        faults => MissedJoinTests.ElectAfterMissedJoin(wasDown: false, newNodeRestarts: false, faults));

    [Fact]
    public void Detects_a_merge_source_that_resumes_before_the_target_abandons_the_merge() => Mutation.IsFound(
        FaultPoint.ThawWithoutAbandon, "the target took what the source goes on with", faults =>
    {
        for (int seed = 0; seed < 60; seed++) MergeProcessTests.Trouble(seed, loss: 0.4, faults);
    });
}
