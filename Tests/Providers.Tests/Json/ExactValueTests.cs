using System.Collections;
using System.Collections.ObjectModel;
using System.Runtime.Serialization;
using Newtonsoft.Json;
using Orleans.Raft.Providers.Tests.Shapes;
using Orleans.Raft.Server;

namespace Orleans.Raft.Providers.Tests;

/// <summary>What <c>$exact</c> keeps where it meets constructors, computed members and shared objects.</summary>
[Collection(nameof(SharedCluster))]
public sealed class ExactValueTests(SharedCluster cluster)
{
    private readonly JsonSilo _silo = new(cluster.Silo);

    [Fact]
    public void A_state_with_an_unmatched_parameter_keeps_its_exact_value() =>
        Assert.Equal(1.5m, _silo.Copy(new Odd(0) { Value = 1.5m }).Value);

    [Fact]
    public void A_value_that_shares_an_object_with_another_stays_joined_to_it()
    {
        var shared = new Odd(0);
        Odd[] copy = _silo.Copy(new Box<Odd[]> { Value = [shared, new Odd(0) { Value = 1.5m, Other = shared }] }).Value!;
        Assert.Same(copy[0], copy[1].Other);
        Assert.Equal(1.5m, copy[1].Value);
    }

    [Fact]
    public void A_class_that_only_the_codecs_can_make_is_stored_without_a_binary_copy()
    {
        var shared = new Picky("a") { Count = 1 };
        string stored = _silo.Write<Picky[]>([shared, shared]);
        Assert.DoesNotContain("$binary", stored);
        Picky[] read = _silo.Read<Picky[]>(stored);
        Assert.Equal(1, read[0].Count);
        Assert.Same(read[0], read[1]);
    }

    [Fact]
    public void A_value_that_first_occurs_in_a_computed_member_reads_back()
    {
        var line = new Priced { Prices = { [new Spot(1)] = 2 }, Tags = { ["a"] = 1 } };
        Priced copy = _silo.Copy(new Ahead { Lines = [line] }).Lines[0];
        Assert.Equal((2, 1), (copy.Prices[new Spot(1)], copy.Tags["A"]));
    }

    [Fact]
    public void A_collection_keeps_its_comparer_whatever_the_member_begins_with()
    {
        Assert.Equal(1, _silo.Copy(new Given(null) { Items = { ["a"] = 1 } }).Items["A"]);
        Assert.Equal(2, _silo.Copy(new Priced { Tags = new() { ["a"] = 1, ["A"] = 2 } }).Tags.Count);
    }

    [Theory]
    [InlineData("""{"Items":[],"Tags":[]}""")]
    [InlineData("""{"Items":[],"Tags":[],"Part":{"Items":[],"Tags":[]}}""")]
    [InlineData("{Items:[],Tags:[],Part:{Items:[],Tags:[]}}")]
    public void A_static_collection_does_not_replace_a_stored_one_with_the_same_items(string stored)
    {
        (Thrifty one, Thrifty other) = (_silo.Read<Thrifty>(stored), _silo.Read<Thrifty>(stored));
        one.Items.Add(1);
        one.Tags.Add("a");
        Assert.Equal((0, 1, true), (other.Items.Count, other.Tags.Count, one.Tags.Contains("A")));
        Assert.Empty(new Thrifty([], [], null).Tags);
    }

    [Theory]
    [InlineData("""{"Item1":{"Items":[],"Events":[]},"Item2":{"Items":[],"Tags":[]}}""")]
    [InlineData("""{"Item1":{"Items":[],"Events":[],"Part":{"Items":[],"Events":[]}},"Item2":{"Items":[],"Tags":[]}}""")]
    [InlineData("{Item1:{Items:[],Events:[],Part:{Items:[],Events:[]}},Item2:{Items:[],Tags:[]}}")]
    public void Callbacks_get_live_views_and_no_static_collection(string stored)
    {
        Thrifty thrifty = _silo.Read<Tuple<Watched, Thrifty>>(stored).Item2;
        Assert.False(Watched.SawDetachedView);
        Assert.NotSame(new Thrifty([], [], null).Items, thrifty.Items);
        Assert.Empty(new Thrifty([], [], null).Tags);
    }

    [Fact]
    public void A_callback_that_objects_to_a_twin_exposes_no_static_collection()
    {
        _silo.Read<Tuple<Parent, Thrifty>>("""{"Item1":{"Children":[{"Children":[]}]},"Item2":{"Items":[],"Tags":[]}}""");
        Assert.Empty(new Thrifty([], [], null).Tags);
    }

    [Fact]
    public void A_callback_that_always_throws_fails_the_read() => Assert.IsType<Xunit.Sdk.AllException>(
        Record.Exception(() => _silo.Read<Tuple<Parent, Parent>>(
            """{"Item1":{"Children":[]},"Item2":{"Children":[null]}}"""))?.GetBaseException());

    [Fact]
    public void A_setter_may_check_what_a_constructor_did()
    {
        Parent read = _silo.Read<Parent>("""{"Children":[],"Friend":{"Children":[{"Children":[]}]}}""").Friend!;
        Assert.Same(read, read.Children[0].Owner);
    }

    [Fact]
    public void A_callback_may_check_what_the_constructor_did_to_its_arguments()
    {
        Parent read = _silo.Read<Parent>("""{"Children":[{"Children":[{"Children":[]}]}]}""");
        Assert.Same(read, Assert.Single(read.Children).Owner);
    }

    [Fact]
    public void Many_copies_cost_one_more_read()
    {
        Watched.Checks = 0;
        _silo.Read<List<Watched>>($"[{string.Join(',', Enumerable.Repeat("""{"Items":[],"Events":[]}""", 100))}]");
        Assert.Equal(200, Watched.Checks);
    }

    [Fact]
    public void A_constructor_does_not_merge_two_stored_lists()
    {
        Doubled read = _silo.Read<Doubled>("""{"First":[],"Second":[]}""");
        Assert.NotSame(read.First, read.Second);
    }

    [Fact]
    public void A_copy_that_the_constructor_has_made_keeps_its_view_and_its_subscriber()
    {
        Watched read = _silo.Read<Watched>("""{"Items":[],"Events":[1]}""");
        read.Items.Add(7);
        read.Events.Add(2);
        Assert.Equal([7, 2], read.View);
    }

    [Fact]
    public void Stored_text_cannot_choose_a_class_through_a_pair()
    {
        string pair = $"System.Collections.Generic.KeyValuePair`2[[{typeof(Unlisted).AssemblyQualifiedName}],[System.Int32]]";
        string json = JsonConvert.SerializeObject(
            new { Value = new Dictionary<string, object> { ["$type"] = pair, ["Key"] = new(), ["Value"] = 1 } });
        Exception? ours = Record.Exception(() => _silo.Read<Box<object>>(json));
        Assert.Equal(Record.Exception(() => _silo.ReadOld<Box<object>>(json))?.GetType(), ours?.GetType());
    }

    [Fact]
    public void Keys_whose_binary_copy_cannot_be_read_are_an_error_and_do_not_become_strings()
    {
        string json = _silo.Write(new Box<Dictionary<object, int>> { Value = new() { [new Spot(1)] = 2 } });
        string damaged = json[..(json.LastIndexOf(",\"", StringComparison.Ordinal) + 2)] + "////\"]]}";
        Assert.NotEqual(json, damaged);
        Assert.Throws<InvalidDataException>(() => _silo.Read<Box<Dictionary<object, int>>>(damaged));
    }

    [Fact]
    public void A_value_that_only_equals_the_default_reads_back()
    {
        AssertKept(0.00m, value => value.Scale);
        AssertKept(-0.0, double.IsNegative);
        AssertKept(-0f, float.IsNegative);
        AssertKept(new DateTime(0, DateTimeKind.Utc), value => value.Kind);
        AssertKept(DateTimeOffset.MinValue.ToOffset(TimeSpan.FromHours(1)), value => value.Offset);
        AssertKept(new Labelled(0, "none"), value => value.Label);
        Assert.Empty(_silo.Warnings);

        void AssertKept<T, TPart>(T value, Func<T, TPart> partOf)
        {
            Assert.NotEqual(partOf(default!), partOf(value));
            Assert.Equal(partOf(value), partOf(_silo.Copy(new Box<T> { Value = value }).Value!));
            Assert.Equal(partOf(value), partOf(_silo.Copy<List<Positional<T>>>([new(value, null)])[0].Value));
            Assert.Equal(default, _silo.ReadOld<Box<T>>(_silo.Write(new Box<T> { Value = value })).Value);
            if (value is not Labelled) Assert.Equal(_silo.WriteOld(new Box<T>()), _silo.Write(new Box<T>()));
        }
    }

    [Fact]
    public void The_default_replaces_an_initial_value_that_only_equals_it() =>
        Assert.Equal((0, 2), (_silo.Copy(new Till { Cash = 0 }).Cash.Scale, _silo.Copy(new Till()).Cash.Scale));

    [Fact]
    public void An_edit_by_hand_wins_over_a_value_that_only_equals_the_default() => Assert.Equal(5, _silo.Read<Till>(
        _silo.Write(new Till()).Replace("\"$defaults\":\"Cash,$null\"", "\"Cash\":5", StringComparison.Ordinal)).Cash);

    [Fact]
    public void A_value_that_only_equals_the_default_and_has_no_binary_form_is_written_out() =>
        Assert.True(double.IsNegative(_silo.Copy(new Box<Unserialized> { Value = new(-0.0) }).Value.Number));

    [Fact]
    public void Bytes_and_untyped_lists_stay_shared()
    {
        AssertShared(new byte[] { 1, 2 });
        AssertShared(new ArrayList { "a" });
        AssertShared(new ArrayList { 1.5m });
        AssertShared(new[,] { { 1 }, { 2 } });
        Assert.Empty(_silo.Warnings);

        void AssertShared<T>(T list) where T : class
        {
            Twins<T> copy = _silo.Copy(new Twins<T>(list, list));
            Assert.Same(copy.First, copy.Second);
            Assert.Equal(Description.Of(list), Description.Of(copy.Second));
        }
    }

    [Theory]
    [InlineData("5")]
    [InlineData("5.0")]
    [InlineData("-79228162514264337593543950335")]
    public void A_whole_decimal_keeps_its_scale_also_for_Json_NET(string text)
    {
        var number = decimal.Parse(text, System.Globalization.CultureInfo.InvariantCulture);
        string json = _silo.Write(new Box<decimal> { Value = number }), list = _silo.Write(new List<decimal?> { number });
        decimal[] copies = [_silo.Read<Box<decimal>>(json).Value, _silo.ReadOld<Box<decimal>>(json).Value,
            _silo.Read<List<decimal?>>(list)[0]!.Value, _silo.ReadOld<List<decimal?>>(list)[0]!.Value];
        Assert.All(copies, copy => Assert.Equal((number, number.Scale), (copy, copy.Scale)));
    }

    public sealed class Unlisted;

    public record struct Unserialized(double Number);

    /// <summary>Its label does not count for equality.</summary>
    [GenerateSerializer]
    public readonly record struct Labelled(int Number, string? Label)
    {
        public bool Equals(Labelled other) => Number == other.Number;

        public override int GetHashCode() => Number;
    }

    [GenerateSerializer]
    public sealed class Till
    {
        [Id(0)]
        public decimal Cash { get; set; } = 0.00m;
    }

    /// <summary>Its constructor has a parameter that matches no member.</summary>
    [GenerateSerializer]
    public sealed class Odd
    {
        public Odd(int unrelated) => _ = unrelated;

        [Id(0)]
        public object? Value { get; set; }

        [Id(1)]
        public Odd? Other { get; set; }
    }

    /// <summary>Its constructor throws at each read.</summary>
    [GenerateSerializer]
    public sealed class Picky
    {
        public Picky(string unrelated) => ArgumentNullException.ThrowIfNull(unrelated);

        [Id(0)]
        public int Count { get; set; }
    }

    [GenerateSerializer]
    public sealed record Spot(int Row);

    [GenerateSerializer]
    public sealed class Priced
    {
        [Id(0)]
        public Dictionary<Spot, int> Prices { get; set; } = [];

        [Id(1)]
        public Dictionary<string, int> Tags { get; set; } = new(StringComparer.OrdinalIgnoreCase);
    }

    [GenerateSerializer]
    public sealed class Ahead
    {
        public Priced? First => Lines.FirstOrDefault();

        [Id(0)]
        public List<Priced> Lines { get; set; } = [];
    }

    [GenerateSerializer]
    public sealed class Given(Dictionary<string, int>? items)
    {
        [Id(0)]
        public Dictionary<string, int> Items { get; set; } = items ?? new(StringComparer.OrdinalIgnoreCase);
    }

    public sealed class Watched
    {
        private bool _isChecked;

        public Watched(List<int> items, ObservableCollection<int> events)
        {
            (Items, Events) = ([.. items], [.. events]);
            View = Items.AsReadOnly();
            Events.CollectionChanged += (_, _) => Items.Add(Events[^1]);
        }

        public static bool SawDetachedView { get; private set; }

        [field: ThreadStatic]
        public static int Checks { get; set; }

        /// <summary>Fails if a read skips a callback.</summary>
        public Watched? Part { get; set => field = value is { _isChecked: false } ? throw new InvalidOperationException() : value; }

        public List<int> Items { get; set; }

        public ObservableCollection<int> Events { get; set; }

        [JsonIgnore]
        public IReadOnlyList<int> View { get; }

        [OnDeserialized]
        internal void CheckView(StreamingContext context)
        {
            Checks++;
            _isChecked = true;
            Items.Add(0);
            if (View.Count != Items.Count) SawDetachedView = true;
            Items.RemoveAt(View.Count - 1);
        }
    }

    public sealed class Thrifty(List<int> items, HashSet<string> tags, Thrifty? part)
    {
        private static readonly List<int> s_noItems = [];
        private static readonly HashSet<string> s_noTags = new(StringComparer.OrdinalIgnoreCase);

        [JsonIgnore]
        public object Gate { get; } = new();

        public List<int> Items { get; set; } = items is [] ? s_noItems : items;

        public HashSet<string> Tags { get; set; } = tags.Count == 0 ? s_noTags : tags;

        public Thrifty? Part { get; set; } = part;

        [OnDeserialized]
        internal void Mark(StreamingContext context) => Tags.Add("read");
    }

    public sealed class Parent
    {
        public Parent(List<Parent> children) => (Children = [.. children]).ForEach(child => child.Owner = this);

        public List<Parent> Children { get; set; }

        [JsonIgnore]
        public Parent? Owner { get; set; }

        public Parent? Friend { get; set => (field = value)?.CheckOwners(default); }

        [OnDeserialized]
        internal void CheckOwners(StreamingContext context) => Assert.All(Children, child => Assert.Same(this, child.Owner));
    }

    public sealed class Doubled(List<int> first, List<int> second)
    {
        [JsonIgnore]
        public object Gate { get; } = new();

        public List<int> First { get; set; } = first;

        public List<int> Second { get; set; } = second is [] ? first : second;
    }
}
