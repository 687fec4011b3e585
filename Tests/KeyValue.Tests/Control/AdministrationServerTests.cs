using Orleans.Raft.Core;
using Orleans.Raft.Node;
using static Orleans.Raft.KeyValue.AdministrationStatus;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Control;

/// <summary>Tests the answers to administration requests, and the reasons for refusals.</summary>
public sealed class AdministrationServerTests
{
    private static readonly PlacementOptions Options = new();
    private static readonly GroupId First = new(1);
    private static readonly GroupId Second = new(2);

    private readonly Dictionary<GroupId, byte[]?> _splits = [];
    private readonly Dictionary<GroupId, NodeName> _transfers = [];
    private MetaRegistry _registry = null!;
    private TimeSpan _now;
    private ulong _number;

    [Fact]
    public void Groups_and_nodes_are_listed_as_they_were_reported()
    {
        Begin(nodes: 4);
        IReadOnlyList<GroupOverview> groups = Serve(new ListGroupsRequest()).Groups;
        Assert.Equal([First, Second], groups.Select(g => g.Descriptor.Group));
        Assert.Equal((1000, Node(1), null), (groups[0].Bytes, groups[0].Leader, groups[0].Operation));
        IReadOnlyList<NodeOverview> nodes = Serve(new ListNodesRequest()).Nodes;
        Assert.Equal([(2, 2, 2000L), (2, 0, 2000L), (2, 0, 2000L), (0, 0, 0L)],
            nodes.Select(n => (n.Replicas, n.Leaders, n.Bytes)));
    }

    [Fact]
    public void A_split_is_ordered_but_refused_at_an_existing_boundary_unless_it_is_a_retry()
    {
        Begin(nodes: 3);
        var split = new SplitRequest(Bytes.Of("c"));
        Assert.Equal(UnderWay, Serve(split).Status);
        Assert.Equal("c", Bytes.Text(Assert.Single(_splits).Value!));
        AdministrationAnswer refused = Serve(new SplitRequest(Bytes.Of("m")));
        Assert.Equal((Refused, "The key is a boundary already: g2 begins there."), (refused.Status, refused.Text));
        Assert.Equal(Done, Serve(new SplitRequest(Bytes.Of("m")) { IsRepeat = true }).Status);
        Assert.Equal(Refused, Serve(new SplitRequest(default)).Status);
    }

    [Fact]
    public void A_request_waits_for_a_group_that_is_leaderless_or_moving()
    {
        Begin(nodes: 4);
        Serve(new MoveReplicaRequest(First, Node(3), Node(4)));
        AdministrationAnswer answer = Serve(new SplitRequest(Bytes.Of("c")));
        Assert.Equal(UnderWay, answer.Status);
        Assert.Contains("moves from node-3 to node-4", answer.Text);
        _now += Options.SuspectAfter;
        Assert.Contains("no leader", Serve(new SplitRequest(Bytes.Of("x"))).Text);
        Assert.Empty(_splits);
    }

    [Fact]
    public void Adding_groups_splits_the_largest_ones_and_splits_empty_ones_in_the_middle_of_their_range()
    {
        Begin(nodes: 3);
        Report(2, "m", "", 1, bytes: 5000, keys: 50);
        Assert.Equal(UnderWay, Serve(new GrowGroupsRequest(3)).Status);
        Assert.Equal((Second, null), (_splits.Single().Key, _splits.Single().Value));
        _splits.Clear();
        Report(2, "m", "", 1, bytes: 0, keys: 0);
        Report(1, "", "m", 1, bytes: 0, keys: 0);
        Assert.Equal(UnderWay, Serve(new GrowGroupsRequest(4)).Status);
        Assert.Equal([(First, "F"), (Second, "v")], _splits.Select(s => (s.Key, Bytes.Text(s.Value!))));
        // A split that is under way counts towards the requested number of groups, until it is abandoned.
        _splits.Clear();
        _registry.NoteSplit(First, new GroupId(8), _now);
        Assert.Equal(UnderWay, Serve(new GrowGroupsRequest(4)).Status);
        Assert.Equal([Second], _splits.Keys);
        _splits.Clear();
        Assert.Contains("is being split", Serve(new SplitRequest(Bytes.Of("c"))).Text);
        _now += Seconds(4.9);
        Heard(1);
        Assert.Contains("is being split", Serve(new SplitRequest(Bytes.Of("c"))).Text);
        _now += Seconds(0.1);
        Serve(new SplitRequest(Bytes.Of("c")));
        Assert.Equal([First], _splits.Keys);
        Assert.Equal(Done, Serve(new GrowGroupsRequest(2)).Status);
        Assert.Equal(Refused, Serve(new GrowGroupsRequest(GroupLimits.MaxGroups + 1)).Status);
    }

    [Fact]
    public void A_retry_before_the_next_decision_adds_no_extra_groups()
    {
        Begin(nodes: 3);
        Report(2, "m", "", 1, bytes: 5000, keys: 50);
        Assert.Equal(UnderWay, Serve(new GrowGroupsRequest(3)).Status);
        // The answer is lost, and meanwhile another group becomes the largest.
        Report(1, "", "m", 1, bytes: 9000, keys: 90);
        Require(UnderWay, "2 of 3 groups", new GrowGroupsRequest(3) { IsRepeat = true });
        Assert.Equal([Second], _splits.Keys);
        Serve(new GrowGroupsRequest(4));
        Assert.Equal([First, Second], _splits.Keys.Order());
    }

    [Fact]
    public void A_slow_split_adds_no_extra_groups()
    {
        Begin(nodes: 3);
        _registry.NoteSplit(Second, new GroupId(3), _now);
        _now += Seconds(6);
        Heard(1, 2, 3);
        Require(UnderWay, "2 of 3 groups", new GrowGroupsRequest(3));
        Assert.Equal([Second], _splits.Keys);
        _splits.Clear();

        Report(1, "", "m", 1, bytes: 9000);
        Serve(new GrowGroupsRequest(3));
        Assert.Empty(_splits);

        // The split has happened, but the new group has no leader yet.
        Report(_registry.Groups[Second].Descriptor with { End = Bytes.Of("t"), RangeVersion = 2 });
        Require(UnderWay, "2 of 3 groups; waiting", new GrowGroupsRequest(3));
        Assert.Empty(_splits);
    }

    [Fact]
    public void Another_group_is_split_instead_of_one_that_is_stuck()
    {
        Begin(nodes: 3);
        _registry.NoteSplit(Second, new GroupId(3), _now);
        _now += Seconds(60);
        Heard(1, 2, 3);
        Serve(new GrowGroupsRequest(3));
        Assert.Equal([First], _splits.Keys);
    }

    [Fact]
    public void A_move_is_planned_once_and_wrong_ones_are_refused()
    {
        Begin(nodes: 5);
        var move = new MoveReplicaRequest(First, Node(3), Node(4));
        Assert.Equal(UnderWay, Serve(move).Status);
        Assert.Equal(UnderWay, Serve(move).Status);
        Assert.Equal(new PlannedMove(Node(3), Node(4), true, "an administrator asked for it"),
            _registry.Groups[First].Move);
        Require(Refused, "There is no group g9", new MoveReplicaRequest(new GroupId(9), Node(3), Node(4)));
        Require(Refused, "There is no node nobody", new MoveReplicaRequest(Second, Node(3), new("nobody")));
        Require(Refused, "g2 has no replica on node-4", new MoveReplicaRequest(Second, Node(4), Node(5)));
        Require(Refused, "has a replica on node-2 already", new MoveReplicaRequest(Second, Node(3), Node(2)));
        Require(UnderWay, "moves from node-3 to node-4", new MoveReplicaRequest(First, Node(2), Node(5)));
        _now += Options.SuspectAfter;
        Heard(1, 2, 3);
        Require(Refused, "node-5 is suspected", new MoveReplicaRequest(Second, Node(3), Node(5)));
    }

    [Fact]
    public void A_move_is_done_when_the_replica_is_there()
    {
        Begin(nodes: 4);
        Serve(new MoveReplicaRequest(First, Node(3), Node(4)));
        Report(1, "", "m", 4, nodes: [1, 2, 4]);
        _registry.SetMove(First, null);
        Require(Done, "g1 has a replica on node-4", new MoveReplicaRequest(First, Node(3), Node(4)));
    }

    [Fact]
    public void The_smaller_of_two_neighbours_is_merged_into_the_other()
    {
        Begin(nodes: 3);
        Report(2, "m", "", 1, bytes: 2000);
        Require(UnderWay, "g1 is merged into g2", new MergeGroupsRequest(First, Second));
        PlannedMerge merge = _registry.Merges[new MergeId(1)].Row;
        Assert.Equal((First, Second, 1ul, true), (merge.Source, merge.Target, merge.RangeVersion, merge.IsAsked));
        Require(UnderWay, "g1 is merged into g2", new MergeGroupsRequest(First, Second) { IsRepeat = true });
        Assert.Single(_registry.Merges);
        Assert.All(Serve(new ListGroupsRequest()).Groups, g => Assert.Contains("g1 is merged into g2", g.Operation));
        Assert.Contains("g1 is merged into g2", Assert.Single(Serve(new BalanceStatusRequest()).Balance!.UnderWay));
        // No other operation may begin on either group.
        Require(UnderWay, "is merged", new SplitRequest(Bytes.Of("c")));
        Require(UnderWay, "is merged", new SplitRequest(Bytes.Of("x")));
        Assert.Empty(_splits);
    }

    [Fact]
    public void Repeating_a_finished_merge_does_not_merge_a_third_group()
    {
        Begin(nodes: 3);
        Report(2, "m", "t", 2);
        Report(3, "t", "", 1);
        Serve(new MergeGroupsRequest(First, Second));
        MergeEntry merge = _registry.Merges[new MergeId(1)];
        (GroupId source, GroupId target) = (merge.Row.Source, merge.Row.Target);
        _registry.FinishMerge(merge);
        Require(Done, $"{source} is part of {target}", new MergeGroupsRequest(First, Second));
        Require(Done, $"{source} is part of {target}", new MergeGroupsRequest(First, Second) { IsRepeat = true });
        Assert.Empty(_registry.Merges);
        Require(Refused, $"{source} any more: it was merged into {target}",
            new MoveReplicaRequest(source, Node(1), Node(2)));
    }

    [Fact]
    public void A_retry_does_not_restart_a_failed_merge()
    {
        Begin(nodes: 3);
        Serve(new MergeGroupsRequest(First, Second));
        MergeEntry merge = _registry.Merges[new MergeId(1)];
        _registry.SetPhase(merge, MergePhase.Abandoned, "it is too large");
        Require(UnderWay, "not merged into g1 after all, because it is too large", new MergeGroupsRequest(First, Second));
        _registry.EndMerge(merge, _now);
        Require(Refused, "were not merged: it is too large",
            new MergeGroupsRequest(First, Second) { IsRepeat = true });
        Require(UnderWay, "g2 is merged into g1", new MergeGroupsRequest(First, Second));
        Assert.Equal(new MergeId(2), Assert.Single(_registry.Merges).Key);
    }

    [Fact]
    public void Groups_that_cannot_be_merged_are_refused_with_the_reason()
    {
        Begin(nodes: 4);
        Require(Refused, "g0 holds what the cluster knows", new MergeGroupsRequest(GroupId.Meta, First));
        Require(Refused, "There is no group g9", new MergeGroupsRequest(First, new GroupId(9)));
        Require(Refused, "g1 is on the left of g2; name it first", new MergeGroupsRequest(Second, First));
        Require(Refused, "cannot be merged with itself", new MergeGroupsRequest(Second, Second));
        Report(2, "m", "t", 2, bytes: 9 << 20);
        Report(3, "t", "", 1, bytes: 10 << 20);
        Require(Refused, "g3 is not the right neighbour of g1", new MergeGroupsRequest(First, new GroupId(3)));
        Require(Refused, "g2 is the smaller one and has 9437184 bytes", new MergeGroupsRequest(Second, new GroupId(3)));
        Report(2, "m", "t", 2, bytes: 60 << 20);
        Report(1, "", "m", 1, bytes: 5 << 20);
        Require(Refused, "would be split again", new MergeGroupsRequest(First, Second));
        Report(2, "m", "t", 2);
        Serve(new MoveReplicaRequest(First, Node(3), Node(4)));
        Require(UnderWay, "moves from node-3 to node-4", new MergeGroupsRequest(First, Second));
        Assert.Empty(_registry.Merges);
    }

    [Fact]
    public void Leadership_goes_only_to_a_voter_that_answers()
    {
        Begin(nodes: 4);
        Assert.Equal(UnderWay, Serve(new TransferLeaderRequest(First, Node(2))).Status);
        Assert.Equal(Node(2), _transfers[First]);
        Require(Done, "node-1 leads g1", new TransferLeaderRequest(First, Node(1)));
        Require(Refused, "g1 has no replica on node-4", new TransferLeaderRequest(First, Node(4)));
        _now += Options.SuspectAfter;
        Heard(1);
        Require(Refused, "node-3 does not answer", new TransferLeaderRequest(First, Node(3)));
    }

    [Fact]
    public void A_node_is_drained_until_nothing_is_left_and_may_be_used_again()
    {
        Begin(nodes: 4);
        Require(UnderWay, "3 replicas left on node-3", new DrainNodeRequest(Node(3)));
        Assert.Equal(NodeState.Draining, _registry.StateOf(Node(3), _now));
        Report(1, "", "m", 2, nodes: [1, 2, 4]);
        Report(2, "m", "", 2, nodes: [1, 2, 4]);
        Report(0, "", "", 2, nodes: [1, 2, 4]);
        Require(Done, "node-3 is drained", new DrainNodeRequest(Node(3)));
        Require(Done, "may get replicas", new DrainNodeRequest(Node(3), Undo: true));
        Assert.Equal(NodeState.Up, _registry.StateOf(Node(3), _now));
    }

    [Fact]
    public void Draining_and_removing_are_refused_if_replicas_have_nowhere_to_go()
    {
        Begin(nodes: 3);
        Require(Refused, "g0 cannot be moved off node-3", new DrainNodeRequest(Node(3)));
        Require(Refused, "cannot be moved off", new RemoveNodeRequest(Node(3)));
        Require(Refused, "There is no node nobody; the nodes are node-1, node-2, node-3",
            new DrainNodeRequest(new("nobody")));
        Assert.All(_registry.Nodes.Values, node => Assert.Equal(NodeIntent.Member, node.Row.Intent));
    }

    [Fact]
    public void Two_leaving_nodes_cannot_count_on_the_same_free_place()
    {
        Begin(nodes: 4);
        Assert.Equal(UnderWay, Serve(new DrainNodeRequest(Node(3))).Status);
        Require(Refused, "g0 cannot be moved off node-2: the remaining live nodes can hold 2 of its 3 replicas",
            new DrainNodeRequest(Node(2)));
        Require(Refused, "cannot be moved off", new RemoveNodeRequest(Node(2)));
        Serve(new DrainNodeRequest(Node(3), Undo: true));
        Assert.Equal(UnderWay, Serve(new RemoveNodeRequest(Node(2))).Status);
        Require(Refused, "cannot be moved off", new DrainNodeRequest(Node(3)));
    }

    [Fact]
    public void Moving_a_replica_off_a_node_makes_room_for_another()
    {
        Begin(nodes: 5);
        Assert.Equal(UnderWay, Serve(new DrainNodeRequest(Node(1))).Status);
        ReplicaPlacement[] moving =
        [
            new(new ReplicaId(1), Node(1)), new(new ReplicaId(2), Node(2)),
            new(new ReplicaId(3), Node(3), ReplicaRole.Outgoing), new(new ReplicaId(4), Node(5), ReplicaRole.Incoming),
        ];
        Report(new GroupDescriptor(First, Bytes.Of(""), Bytes.Of("m"), 1, 2, moving));
        Assert.Equal(UnderWay, Serve(new DrainNodeRequest(Node(2))).Status);
    }

    [Fact]
    public void A_node_is_not_removed_while_its_group_lacks_a_majority()
    {
        Begin(nodes: 5);
        _now += Options.SuspectAfter;
        Heard(1, 4, 5);
        // The groups are on nodes 1, 2 and 3, and only node 1 answers.
        Require(Refused, "g0 has no majority: it is on node-1, node-2, node-3, but only node-1 answers",
            new RemoveNodeRequest(Node(2)));
        Require(Refused, "no majority", new ReplaceNodeRequest(Node(2)));
    }

    [Fact]
    public void A_node_that_lost_its_disk_is_replaced_and_one_that_works_is_not()
    {
        Begin(nodes: 3);
        Require(Refused, "node-3 is up with its disk", new ReplaceNodeRequest(Node(3)));
        _now += Options.SuspectAfter;
        Heard(1, 2);
        Require(UnderWay, "3 replicas left", new ReplaceNodeRequest(Node(3)));
        Assert.Equal(NodeIntent.Removed, _registry.Nodes[Node(3)].Row.Intent);
        // No other node has room, so the lost replicas are removed first.
        RemoveReplicaDecision[] decisions =
            [.. PlacementController.Decide(_registry.Model(_now), Options).OfType<RemoveReplicaDecision>()];
        Assert.Contains(decisions, d => d.Group == First && d.Replica == new ReplicaId(3));
    }

    [Fact]
    public void Balancing_can_be_switched_and_reports_its_activity()
    {
        Begin(nodes: 4);
        Require(Done, "off", new SwitchBalanceRequest(On: false));
        Assert.False(_registry.IsBalanceOn);
        Serve(new MoveReplicaRequest(First, Node(3), Node(4)));
        BalanceOverview balance = Serve(new BalanceStatusRequest()).Balance!;
        Assert.False(balance.IsOn);
        Assert.Equal(["g1 moves from node-3 to node-4, because an administrator asked for it"], balance.UnderWay);
        Assert.Equal(["decided before"], balance.Recent);
    }

    [Theory]
    [InlineData("", "", "O")]
    [InlineData("", "m", "F")]
    [InlineData("m", "", "v")]
    [InlineData("a", "b", "a\u007f")]
    [InlineData("abc", "abd", "abc\u007f")]
    public void The_middle_of_a_range_is_inside_it_and_short(string start, string end, string middle)
    {
        byte[] key = KeySpace.Middle(Bytes.Of(start), Bytes.Of(end))!;
        Assert.True(key.AsSpan().SequenceCompareTo(Bytes.Of(start)) > 0);
        Assert.True(end.Length == 0 || key.AsSpan().SequenceCompareTo(Bytes.Of(end)) < 0);
        Assert.Equal(middle.Length, key.Length);
    }

    [Fact]
    public void A_range_without_room_has_no_middle()
    {
        Assert.Null(KeySpace.Middle("12345678a"u8, "12345678b"u8));
        Assert.NotNull(KeySpace.Middle([0xff], []));
    }

    [Fact]
    public void A_repeated_replacement_is_done_once_the_node_is_back_and_does_not_remove_it_again()
    {
        Begin(nodes: 4);
        var repeat = new ReplaceNodeRequest(Node(4)) { IsRepeat = true };
        Require(Refused, "node-4 is up with its disk", repeat);
        Wait(1, 2, 3);
        Require(Done, "free for a new disk", repeat);
        var disk = new StoreId(new Guid(9, 1, 1, new byte[8]));
        _registry.SetNode(new NodeRow(Node(4), disk, "", NodeIntent.Member), _now);

        // The repeat arrives while the new node has not reported yet, and again after it has.
        Wait(1, 2, 3);
        Require(Done, "node-4 is back with a new disk", repeat);
        Wait(1, 2, 3, 4);
        Require(Done, "node-4 is back with a new disk", repeat);
        Require(Refused, "node-4 is up with its disk", repeat with { IsRepeat = false });
        Assert.Equal(NodeIntent.Member, _registry.Nodes[Node(4)].Row.Intent);

        // The new disk is lost too, and the first request for that never arrives.
        Wait(1, 2, 3);
        Require(Done, "free for a new disk", repeat);
        Assert.Equal(NodeIntent.Removed, _registry.Nodes[Node(4)].Row.Intent);

        void Wait(params int[] reporting)
        {
            _now += Options.SuspectAfter;
            Heard(reporting);
        }
    }

    [Fact]
    public void A_repeated_replacement_removes_a_node_that_returned_long_ago_and_never_reported()
    {
        Begin(nodes: 4);
        _registry.SetNode(_registry.Nodes[Node(4)].Row with { Store = new StoreId(Guid.AllBitsSet) }, _now);
        _now += TimeSpan.FromMinutes(1);
        Heard(1, 2, 3);

        Require(Done, "free for a new disk", new ReplaceNodeRequest(Node(4)) { IsRepeat = true });
        Assert.Equal(NodeIntent.Removed, _registry.Nodes[Node(4)].Row.Intent);
    }

    private void Begin(int nodes)
    {
        _registry = new MetaRegistry(new Term(1), new MetaState(), Options, default);
        NodeName[] names = [.. Enumerable.Range(1, nodes).Select(Node)];
        FormationPlan plan = FormationPlan.Create(names.Take(3).ToArray(), [Bytes.Of("m")], new StoreLimits());
        _registry.Found(new FormationRecord(default,
            [.. names.Select((n, i) => new FormationNode(n, new StoreId(new Guid(i, 1, 1, new byte[8]))))],
            plan.Groups, plan.Limits), isBalanceOn: true, default);
        Report(0, "", "", 1);
        Report(1, "", "m", 1);
        Report(2, "m", "", 1);
        Heard([.. Enumerable.Range(1, nodes)]);
    }

    private void Heard(params int[] nodes)
    {
        foreach (int node in nodes)
            _registry.Take(Node(node), new NodeReport(1, ++_number, default, "", false, [], [], [], []), _now);
    }

    /// <summary>node-1 reports that it leads a group.</summary>
    private void Report(uint id, string start, string end, ulong config, long bytes = 1000, long keys = 100,
        params int[] nodes)
    {
        int[] places = nodes.Length > 0 ? nodes : [1, 2, 3];
        Report(new GroupDescriptor(new GroupId(id), Bytes.Of(start), Bytes.Of(end), 1, config,
            [.. places.Select(n => new ReplicaPlacement(new ReplicaId((ulong)n), Node(n)))]), bytes, keys);
    }

    private void Report(GroupDescriptor group, long bytes = 1000, long keys = 100) =>
        _registry.Take(Node(1), new NodeReport(1, ++_number, default, "", false,
            [new GroupReport(group, new Term(1), bytes, keys, 0, null, [])], [], [], []), _now);

    private static NodeName Node(int number) => new($"node-{number}");

    private AdministrationAnswer Serve(AdministrationRequest request) =>
        new AdministrationServer(_registry, Options, _now, _splits, _transfers, ["decided before"]).Serve(request);

    private void Require(AdministrationStatus status, string text, AdministrationRequest request)
    {
        AdministrationAnswer answer = Serve(request);
        Assert.Equal(status, answer.Status);
        Assert.Contains(text, answer.Text);
    }
}
