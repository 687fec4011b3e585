using Orleans.Raft.Common;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.Node;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>The real store on nodes of limited capacity.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class CapacityTests(ITestOutputHelper output)
{
    private const int Callers = 1536;

    private static readonly Costs s_costs = Costs.SlowHost.Times(12);

    // Three quarters of what three nodes can serve.
    private static readonly TimeSpan SteadyPeriod = TimeSpan.FromSeconds(Callers / 3900.0);

    [Fact]
    public void No_request_of_a_steady_load_fails_while_three_nodes_become_six_and_three_again()
    {
        var run = new CapacityRun(3, KeyPattern.Random, seed: 1, s_costs) { CallPeriod = SteadyPeriod };
        run.StartCallers(Callers, clients: 3);
        output.WriteLine($"{run.Grow()}");
        output.WriteLine($"{run.Measure(() => Assert.True(run.TryShrink(seconds: 120)))}");
        Assert.Equal(0, run.Failures);
    }

    [Fact]
    public void Three_more_nodes_nearly_double_the_rate_and_their_removal_at_that_rate_harms_nothing()
    {
        var run = new CapacityRun(3, KeyPattern.Random, seed: 1, s_costs);
        run.StartCallers(Callers, clients: 3);
        (CapacityFigures three, _, CapacityFigures six) = run.Grow();
        Assert.InRange(six.Rate / three.Rate, 1.6, 2.2);

        // A new replica on a saturated node may not catch up, so the removal need only end once the load fits.
        Term term = MetaTerm();
        run.TryShrink(seconds: 20);
        Assert.Equal(term, MetaTerm());
        run.CallPeriod = SteadyPeriod;
        Assert.True(run.TryShrink(seconds: 120));
        Assert.Equal(0, run.Failures);

        Term MetaTerm() => run.Cluster.Nodes.Values.Max(node => node.Find(GroupId.Meta)?.Status.Term ?? Term.Zero);
    }

    [Theory]
    [InlineData((int)KeyPattern.HotGrain, "the grain cart/7")]
    [InlineData((int)KeyPattern.Ascending, "ascending")]
    [InlineData((int)KeyPattern.IndexedStates, "would span")]
    public void A_split_that_cannot_help_is_not_made_and_the_status_says_why(int keys, string why)
    {
        var run = new CapacityRun(6, (KeyPattern)keys, seed: 1, s_costs);
        run.StartCallers(32, clients: 1);
        run.Measure(20);
        Assert.Equal(StoreNodeOptions.DefaultGroups, run.Cluster.GroupIds().Length);
        Assert.Contains(why, run.Decisions[0]);
    }

    [Fact]
    public void States_with_an_index_split_once_the_idle_nodes_gain_more_than_spanning_commits_cost()
    {
        var run = new CapacityRun(16, KeyPattern.IndexedStates, seed: 1, s_costs);
        run.StartCallers(32, clients: 1);
        run.Measure(16);
        Assert.InRange(run.Cluster.GroupIds().Length, StoreNodeOptions.DefaultGroups + 1, 12);
        Assert.Equal(0, run.Failures);
    }

    [Fact]
    public void The_work_for_each_write_to_64_groups_is_bounded()
    {
        var run = new CapacityRun(3, KeyPattern.States, seed: 1, Costs.SlowHost, groups: 64);
        run.StartCallers(256, clients: 3);
        run.Measure(0.2);
        NodeWork work = run.Measure(0.3).EachWrite;
        Assert.True(work is { Requests: < 0.75, Frames: < 0.4, Turns: < 5, Ticks: < 0.25 } && work.Entries < work.Requests, $"{work}");
    }

    [Theory]
    [InlineData(3)]
    [InlineData(64)]
    public void Added_groups_share_the_states_and_leave_each_bucket_with_its_guard(int callers)
    {
        var run = new CapacityRun(3, KeyPattern.States, seed: 1, s_costs);
        run.StartCallers(callers, clients: 1);
        run.Measure(5);
        run.Cluster.Complete(new GrowGroupsRequest(StoreNodeOptions.DefaultGroups + 3));
        run.Measure(3);
        GroupOverview[] used = [.. run.Cluster.Administer(new ListGroupsRequest()).Groups.Where(one => one.Keys > 0)];
        Assert.All(used, group => Assert.InRange((double)group.Keys / used.Sum(one => one.Keys), 0.18, 0.32));
        Assert.All(used[1..], group =>
            Assert.Matches("/state/[0-9a-f]{3}$", System.Text.Encoding.UTF8.GetString(group.Descriptor.Start)));
    }
}

[Trait(Tier.Name, Tier.Thorough)]
public sealed class CapacityCurveTests
{
    private const long BytesPerNode = 1_000_000_000_000 / 24;

    [Fact]
    public void Each_of_24_silos_writes_nearly_as_many_states_as_one_of_three() =>
        Assert.InRange(RatePerNode(24) / RatePerNode(3), 0.8, 1.1);

    [Fact]
    public void A_hundred_clients_at_ten_times_the_capacity_are_served_nearly_as_fast_as_three()
    {
        int best = OverloadRun.Run(offered: 750, clientCount: 3).Rate;
        OverloadFigures found = OverloadRun.Run(10 * best, clientCount: 100);
        Assert.True(found.Rate >= 0.8 * best && found is { Elections: 0, Unknown: 0 }, $"{found}, and the best rate is {best}");
    }

    private static double RatePerNode(int nodes)
    {
        var run = new CapacityRun(nodes, KeyPattern.States, seed: 1, Costs.Fitted, CapacityRun.GroupsOf(nodes * BytesPerNode, nodes))
        {
            PlacesByState = true,
        };
        run.StartCallers(256 * nodes, clients: nodes);
        run.Measure(1);
        CapacityFigures figures = run.Measure(1);
        Assert.Equal((0, true), (run.Failures, figures.LeastShare > 0.5));
        return figures.Rate / nodes;
    }
}
