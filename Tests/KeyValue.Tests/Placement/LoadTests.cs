using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests.Placement;

/// <summary>The pure controller's decisions on load.</summary>
public sealed class LoadTests
{
    private static readonly GroupLoad s_busy = new(30_000, 0) { Advice = new SplitAdvice(SplitVerdict.Helps, [1]) };

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Any_load_is_spread_over_few_groups_and_comes_to_rest_despite_noise() => Assert.All(
        Enumerable.Range(1, 40), seed =>
    {
        var random = new Random(seed);
        int nodes = random.Next(4, 14);
        PlacementWorld world =
            new PlacementWorld(new()) { Noise = () => 0.99 + (0.02 * random.NextDouble()) }.WithNodes(nodes);
        for (uint id = 1; id <= 6; id++)
        {
            WorldGroup group = world.Add(id, random.Next(50) << 20, 1, 2, 3);
            if (id > 1 + (seed % 4)) continue;
            group.Load =
                s_busy with { Writes = seed % 3 * random.Next(9000, 30_000), Reads = random.Next(9000, 20_000) };
        }
        for (int i = 0; i < 30; i++) world.Run(500);

        // Noise may still carry a node over a margin, but not again and again.
        Assert.InRange(Enumerable.Range(0, 100).Count(_ => world.Run(500) > 0), 0, 3);
        Assert.InRange(Loads(world).Max() / Loads(world).Average(), 1, 1.25);
        Assert.InRange(world.Groups.Count, 6, 6 + (3 * nodes));
    });

    [Theory]
    [InlineData(3, 1)]
    [InlineData(6, 2)]
    [InlineData(24, 8)]
    public void Writes_get_as_few_groups_as_use_all_nodes(int nodes, int groups)
    {
        PlacementWorld world = Spread(new PlacementWorld(new()).WithNodes(nodes), s_busy);
        Assert.Equal(groups, world.Groups.Count);
        Assert.Single(Loads(world).Distinct());
    }

    [Fact]
    public void Three_nodes_split_only_for_a_core()
    {
        Assert.Single(Spread(new PlacementWorld(new()).WithNodes(3), s_busy with { Reads = 50_000 }).Groups);
        Assert.Equal(2, Spread(new PlacementWorld(new()).WithNodes(3), s_busy with { NeedsCore = true }).Groups.Count);
    }

    [Theory]
    [InlineData(0.8, true, true)]
    [InlineData(0.8, false, false)]
    [InlineData(0.5, true, false)]
    public void A_group_needs_a_core_if_it_fills_one_and_another_is_idle(double inTurns, bool isIdle, bool needs)
    {
        var meter = new LoadMeter();
        meter.CountTurn(TimeSpan.FromSeconds(inTurns));
        meter.Measure(TimeSpan.FromSeconds(1), double.MaxValue, () => isIdle, _ => true);
        Assert.Equal(needs, meter.Load.NeedsCore);
    }

    [Fact]
    public void A_small_load_a_set_threshold_and_balance_off_prevent_splits()
    {
        Assert.Single(Spread(new PlacementWorld(new()).WithNodes(6), s_busy with { Writes = 300 }).Groups);
        Assert.Single(Spread(new PlacementWorld(new() { SplitOperationsPerSecond = 1e5 }).WithNodes(6), s_busy).Groups);
        Assert.Single(Spread(new PlacementWorld(new()) { IsBalanceOn = false }.WithNodes(6), s_busy).Groups);
    }

    [Fact]
    public void Zones_and_space_come_before_load()
    {
        PlacementWorld world = new PlacementWorld(new()).WithNodes(6, node => $"zone-{Math.Min(node, 3)}");
        NodeName tight = PlacementWorld.Name(6);
        world.Nodes[tight] = world.Nodes[tight] with { Space = SpaceState.Tight };
        Spread(world, s_busy);
        Assert.All(world.Groups.Values, group => Assert.Equal(3, world.ZonesOf(group)));
        Assert.Equal(0, world.ReplicasOn(tight));
    }

    private static PlacementWorld Spread(PlacementWorld world, GroupLoad load)
    {
        world.Add(1, 1000, 1, 2, 3).Load = load;
        world.Run(500);
        return world;
    }

    private static double[] Loads(PlacementWorld world) => [.. world.Nodes.Keys.Select(node => world.Groups.Values
        .Where(group => group.Members.Any(member => member.Node == node))
        .Sum(group => group.Load.Writes + (group.Leader == node ? group.Load.Reads : 0)))];
}
