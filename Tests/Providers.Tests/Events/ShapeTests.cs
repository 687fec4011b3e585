using System.Collections.Concurrent;
using System.Text;
using Newtonsoft.Json;
using Orleans.Raft.EventSourcing;
using Orleans.Raft.Providers.Tests.Shapes;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Serialization.TypeSystem;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Which changes of a class outdate its snapshots, and which states a snapshot can hold.</summary>
[Collection(nameof(SharedCluster))]
public sealed class ShapeTests(SharedCluster cluster)
{
    [Theory]
    [InlineData(typeof(Renamed), true)]
    [InlineData(typeof(Wider), false)]
    [InlineData(typeof(Retyped), false)]
    [InlineData(typeof(Ignoring), false)]
    [InlineData(null, false)]
    public void A_change_counts_wherever_the_class_is_in_the_state(Type? later, bool fits)
    {
        string[] behindObject = ShapesOf(typeof(Box<object>)).ShapeOf([typeof(Box<object>), typeof(Part), typeof(List<int>)]);
        Assert.Equal([typeof(Part).FullName!], behindObject[1..]);
        Assert.Equal(fits, ShapesOf(typeof(Box<object>), new Replacing(later)).Fits(behindObject));
        if (later is null) return;
        Assert.Equal(fits, ShapesOf(Deep(later)).Fits(ShapesOf(Deep(typeof(Part))).ShapeOf([typeof(Part)])));

        static Type Deep(Type part) =>
            typeof(Box<>).MakeGenericType(
                typeof(Dictionary<,>).MakeGenericType(typeof(Shapes.Node), part.MakeArrayType()));
    }

    [Fact]
    public void A_version_on_the_state_counts_too() =>
        Assert.False(ShapesOf(typeof(Versioned)).Fits(ShapesOf(typeof(Part)).ShapeOf([])));

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Every_random_state_that_the_default_format_brings_back_gets_a_snapshot()
    {
        var check = new Check(new JsonSilo(cluster.Silo));
        for (int seed = 0; seed < 150; seed++) new RandomValues(new Random(seed), cluster.Client).Draw(seed % 3, check);
        Assert.Empty(check.Refused);
        Assert.InRange(check.Held, 100, 150);
    }

    [Fact]
    public void Neither_the_way_a_collection_was_filled_nor_a_cycle_is_a_loss()
    {
        int[] keys = [.. Enumerable.Range(0, 50).Select(key => key * 37)];
        Assert.Null(LossOf(Filled(keys), Filled([.. Enumerable.Reverse(keys)])));
        Assert.Null(LossOf(new StringBuilder("a", 1).Append("bc"), new StringBuilder("abc")));
        Assert.Null(LossOf(new byte[] { 1, 2 }.AsMemory(1), new byte[] { 2 }.AsMemory()));
        Assert.Null(LossOf(Ring(), Ring()));
        var immutable = new Cell(1, 2);
        Assert.Null(LossOf<Cell[]>([immutable, immutable], [new(1, 2), new(1, 2)]));

        static ConcurrentDictionary<int, Cell> Filled(int[] keys) => new(keys.Select(key => KeyValuePair.Create(key, new Cell(key, 0))));

        static Shapes.Node Ring()
        {
            var node = new Shapes.Node();
            node.Children = [node];
            return node;
        }
    }

    [Fact]
    public void A_loss_is_found_at_any_depth_whatever_Equals_says()
    {
        Assert.EndsWith("Part.Number", LossOf(Holding(-1), Holding(0)));
        Assert.EndsWith("Labelled.Label", LossOf(new ExactValueTests.Labelled(1, "a"), new ExactValueTests.Labelled(1, null)));
        Assert.EndsWith(".Value", LossOf<List<int>>([1, 2], [2, 1]));
        Assert.EndsWith(".Value", LossOf<object>(1, 1L));
        Assert.EndsWith(".Value", LossOf<Base>(new Derived<int>(), new Base()));
        var shared = new Part();
        Assert.EndsWith(".Value", LossOf<Part[]>([shared, shared], [new(), new()]));
        var used = new Random(1);
        used.Next();
        Assert.EndsWith(".Value", LossOf(used, new Random(1)));

        static Dictionary<string, (int, Part[])> Holding(int number) => new() { ["a"] = (1, [new() { Number = number }]) };
    }

    private static string? LossOf<T>(T value, T copy) =>
        new StateComparison().FindLoss(new Box<T> { Value = value }, new Box<T> { Value = copy });

    private static SnapshotShapes ShapesOf(Type state, TypeResolver? types = null) =>
        new(typeof(FirstTally), state, types ?? new CachedTypeResolver());

    public sealed class Part
    {
        public int Number { get; set; }
    }

    public sealed class Renamed
    {
        public int Number { get; set; }

        public int Computed => Number + 1;
    }

    [SnapshotVersion(1)]
    public sealed class Versioned
    {
        public int Number { get; set; }
    }

    public sealed class Wider
    {
        public int Number { get; set; }

        internal int Hidden { get; set; }
    }

    public sealed class Retyped
    {
        public long Number { get; set; }
    }

    public sealed class Ignoring
    {
        [JsonIgnore]
        public int Number { get; set; }
    }

    /// <summary>A build that has another class, or none, under every name.</summary>
    private sealed class Replacing(Type? later) : TypeResolver
    {
        public override Type ResolveType(string name) => later!;

        public override bool TryResolveType(string name, out Type type) => (type = later!) is not null;
    }

    private sealed class Check(JsonSilo silo) : IDrawn
    {
        public List<string> Refused { get; } = [];

        public int Held { get; private set; }

        public void Take<T>(Func<T> next)
        {
            Box<T>? state = new() { Value = next() }, copy = null;
            if (Record.Exception(() => copy = silo.Copy(state)) is not null || Description.Of(copy) != Description.Of(state)) return;
            if (new StateComparison().FindLoss(state, copy) is { } member) Refused.Add($"{member}: {Description.Of(state)}");
            else Held++;
        }
    }
}
