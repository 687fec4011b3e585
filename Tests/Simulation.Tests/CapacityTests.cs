using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>The real store on nodes of limited capacity.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class CapacityTests(ITestOutputHelper output)
{
    private const int Callers = 1536;

    // Three quarters of what three nodes can serve.
    private static readonly TimeSpan SteadyPeriod = TimeSpan.FromSeconds(Callers / 3900.0);

    [Fact]
    public void No_request_of_a_steady_load_fails_while_three_nodes_become_six_and_three_again()
    {
        var run = new CapacityRun(3, KeyPattern.Random, seed: 1) { CallPeriod = SteadyPeriod };
        run.StartCallers(Callers, clients: 3);
        output.WriteLine($"{run.Grow()}");
        output.WriteLine($"{run.Measure(() => Assert.True(run.TryShrink(seconds: 120)))}");
        Assert.Equal(0, run.Failures);
    }

    [Fact]
    public void Three_more_nodes_nearly_double_the_rate_and_their_removal_at_that_rate_harms_nothing()
    {
        var run = new CapacityRun(3, KeyPattern.Random, seed: 1);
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
        var run = new CapacityRun(6, (KeyPattern)keys, seed: 1);
        run.StartCallers(32, clients: 1);
        run.Measure(20);
        Assert.Equal(StoreNodeOptions.DefaultGroups, run.Cluster.GroupIds().Length);
        Assert.Contains(why, run.Decisions[0]);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(64)]
    public void Added_groups_share_the_states_and_leave_each_bucket_with_its_guard(int callers)
    {
        var run = new CapacityRun(3, KeyPattern.States, seed: 1);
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
    [Theory]
    [InlineData(12)]
    [InlineData(24)]
    public void Each_of_many_nodes_serves_nearly_as_much_as_one_of_three(int nodes) =>
        Assert.InRange(RatePerNode(nodes, after: 80) / RatePerNode(3, after: 10), 0.75, 1.1);

    private static double RatePerNode(int nodes, double after)
    {
        var run = new CapacityRun(nodes, KeyPattern.Random, seed: 1);
        run.StartCallers(256 * nodes, clients: 3);
        run.Measure(after);
        return run.Measure(10).Rate / nodes;
    }
}
