using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.Placement.PlacementWorld;

namespace Orleans.Raft.KeyValue.Tests.Placement;

/// <summary>The leaders of one grain class's groups are spread, and the leader counts stay even.</summary>
public sealed class NeighbourTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void No_node_leads_more_than_its_share_of_a_class_plus_one(int nodes)
    {
        foreach (int seed in Enumerable.Range(Effort.Seed, Effort.Of(usual: 100, thorough: 5000)))
        {
            var random = new Random(seed);
            int[] sizes = [.. Enumerable.Range(0, random.Next(1, 6)).Select(_ => random.Next(1, 25))];
            (PlacementWorld world, WorldGroup[][] classes) = Build(nodes, sizes,
                leaderOf: type => random.Next(8) > 0 ? type % nodes : random.Next(nodes));
            world.Run(200);

            int[] led = [.. world.Nodes.Keys.Select(node => world.Groups.Values.Count(one => one.Leader == node))];
            Assert.True(led.Max() - led.Min() <= 1, $"ORLEANS_RAFT_SEED={seed}: the counts are uneven");
            Assert.True(world.Transfers <= 2 * world.Groups.Count, $"ORLEANS_RAFT_SEED={seed}: too many transfers");
            Assert.All(classes, groups => Assert.True(
                groups.CountBy(group => group.Leader!.Value).Max(one => one.Value) <= ((groups.Length - 1) / nodes) + 2,
                $"ORLEANS_RAFT_SEED={seed}: {string.Join(' ', groups.Select(group => group.Leader))}"));
        }
    }

    [Fact]
    public void Even_counts_do_not_hide_that_each_class_has_one_leader()
    {
        (PlacementWorld world, WorldGroup[][] classes) = Build(nodes: 3, [9, 9, 9], leaderOf: type => type);
        world.Run(100);
        Assert.All(classes, groups => Assert.All(groups.CountBy(group => group.Leader!.Value),
            led => Assert.InRange(led.Value, 2, 4)));
    }

    [Fact]
    public void A_leader_stays_where_the_balance_by_load_needs_it()
    {
        (PlacementWorld world, WorldGroup[][] classes) = Build(nodes: 3, [6, 6, 6], leaderOf: type => type);
        foreach (WorldGroup[] groups in classes) groups[2].Load = new GroupLoad { Reads = 5000 };
        world.Run(100);
        Assert.Equal([Name(1), Name(2), Name(3)], classes.Select(groups => groups[2].Leader!.Value));
        Assert.All(classes, groups => Assert.Equal(3, groups.DistinctBy(group => group.Leader).Count()));
    }

    /// <summary>Every group has a replica on each node. A class's first group begins before the class's keys.</summary>
    private static (PlacementWorld, WorldGroup[][]) Build(int nodes, int[] sizes, Func<int, int> leaderOf)
    {
        PlacementWorld world = new PlacementWorld(new() { ReplicaCount = nodes }).WithNodes(nodes);
        WorldGroup[][] classes = [.. sizes.Select((size, type) => Enumerable.Range(0, size).Select(part =>
        {
            WorldGroup group = world.Add((uint)world.Groups.Count + 1, 10, [.. Enumerable.Range(1, nodes)]);
            group.Leader = Name(1 + leaderOf(type));
            group.Keys =
                (KeyOf(type, part, size), part + 1 < size ? KeyOf(type, part + 1, size) : KeyOf(type + 1, 0, 1));
            return group;
        }).ToArray())];
        return (world, classes);

        static byte[] KeyOf(int type, int part, int size) =>
            Bytes.Of($"~orleans/grains/shop/Default/t{type}" + (part == 0 ? "" : $"/cart/{part * 4096 / size:x3}/k/1"));
    }
}
