using System.Collections.Immutable;
using System.Text.Json;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Providers.Tests.Shapes;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using JsonSerializer = Newtonsoft.Json.JsonSerializer;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The cases of the default format that <see cref="RoundTripTests"/> does not draw.</summary>
[Collection(nameof(SharedCluster))]
public sealed class ReadBackTests(SharedCluster cluster)
{
    private readonly JsonSilo _silo =
        new(cluster.Silo, settings => settings.SerializationBinder = new Strict(settings.SerializationBinder!));

    [Fact]
    public void A_deep_state_reads_back_and_a_deeper_one_is_refused()
    {
        Assert.Equal(_silo.WriteOld(Chain(1000)), _silo.Write(_silo.Copy(Chain(1000))));
        Assert.Contains("Node.Next", Assert.Throws<ArgumentException>(() => _silo.Write(Chain(1001))).Message);
    }

    [Theory]
    [InlineData("\"Next\"", false)]
    [InlineData("\"Next\"", true)]
    [InlineData("Next", false)]
    [InlineData("Next", true)]
    public void A_deep_state_reads_whole_on_a_small_stack(string name, bool ignoresErrors)
    {
        JsonSilo silo = ignoresErrors ? new(cluster.Silo, one => one.Error = (_, error) => error.ErrorContext.Handled = true) : _silo;
        string stored = _silo.Write(Chain(1000));
        // Only Json.NET reads a name without quotes.
        Shapes.Node read = LargeStack.RunOnThread(
            () => silo.Read<Shapes.Node>(stored.Replace("\"Next\"", name)), stackBytes: 256 << 10);
        Assert.Equal(stored, _silo.Write(silo.Copy(read)));
    }

    [Fact]
    public void An_error_deep_in_a_state_does_not_overflow_the_stack()
    {
        string stored = $"{string.Concat(Enumerable.Repeat("{Next:", 999))}true{new string('}', 999)}";
        Assert.Throws<JsonSerializationException>(() => _silo.Read<Shapes.Node>(stored));
    }

    [Fact]
    public void Cycles_through_lists_and_constructors_read_back()
    {
        var parent = new Shapes.Node { Children = [new()] };
        (parent.Children[0].Children, parent.Children[0].Next) = (parent.Children, parent);
        Assert.Equal(Description.Of(parent), Description.Of(_silo.Copy(parent)));
        var ring = new Ring([]);
        ring.Others.Add(new Ring([ring]));
        Assert.Equal(Description.Of(ring), Description.Of(_silo.Copy(ring)));
    }

    [Fact]
    public void A_JsonElement_and_a_priority_queue_read_back()
    {
        Assert.Equal("""{"$id":"1","a":[1.50]}""",
            $"{_silo.Copy(new Box<JsonElement> { Value = JsonElement.Parse("""{"$id":"1","a":[1.50]}""") }).Value}");
        PriorityQueue<string, int> queue =
            _silo.Copy(new Box<PriorityQueue<string, int>> { Value = new([("b", 2), ("a", 1)]) }).Value!;
        Assert.Equal(["a", "b"], [queue.Dequeue(), queue.Dequeue()]);
    }

    [Fact]
    public void A_value_that_could_never_be_read_is_refused_with_its_member()
    {
        var refusal = Assert.Throws<ArgumentException>(() => _silo.Write(new Box<object> { Value = new Unmarked() }));
        Assert.Matches(@"Box.*\.Value' holds a .*Unmarked.*not allowed", refusal.Message);
        Assert.Equal(3, _silo.Copy(new Box<Unmarked> { Value = new() { Number = 3 } }).Value!.Number);
    }

    [Fact]
    public void Stored_text_cannot_choose_a_class_that_Orleans_does_not_allow() =>
        Assert.Throws<JsonSerializationException>(
            () => _silo.Read<Box<object>>(_silo.WriteOld(new Box<object> { Value = new Unmarked() })));

    [Fact]
    public void States_that_the_last_release_wrote_and_could_not_read_are_read()
    {
        var state =
            new Box<ImmutableDictionary<string, int>> { Value = ImmutableDictionary<string, int>.Empty.Add("$ref", 1) };
        Assert.Equal(state.Value, _silo.Read<Box<ImmutableDictionary<string, int>>>(_silo.WriteOld(state)).Value!);
    }

    [Fact]
    public void An_edit_by_hand_wins_over_the_exact_value_and_indenting_does_not()
    {
        string json = _silo.Write(new Box<object> { Value = 1.5m });
        Assert.Equal(2.5, _silo.Read<Box<object>>(json.Replace("1.5", "2.5", StringComparison.Ordinal)).Value);
        Assert.Equal(1.5m, _silo.Read<Box<object>>(json.Replace("\":", "\" : ", StringComparison.Ordinal)).Value);
    }

    [Theory]
    [InlineData("""{"value":[1,2],"Number":"3"}""")]
    [InlineData("""{/* by hand */ Value:[1,2], 'Number':3}""")]
    [InlineData("""{"$id":"a","Value":{"$values":["1",2]},"Number":3}""")]
    public void JSON_that_only_JsonNet_accepts_is_still_read(string json) =>
        Assert.Equal(Description.Of(new Box<List<int>> { Value = [1, 2], Number = 3 }),
            Description.Of(_silo.Read<Box<List<int>>>(json)));

    [Fact]
    public void An_object_that_first_occurs_in_a_removed_member_is_found()
    {
        var cell = new Cell(1, 2);
        string json =
            _silo.Write(new Twins<Cell>(cell, cell)).Replace("\"First\"", "\"Gone\"", StringComparison.Ordinal);
        Assert.Equal(cell, _silo.Read<Twins<Cell>>(json).Second);
    }

    [Fact]
    public void An_application_keeps_its_converters_and_callbacks()
    {
        var silo = new JsonSilo(cluster.Silo, settings => settings.Converters.Add(new Reversing()));
        var state = new Converted { Color = Color.Green, Names = ["abc", null] };
        string json = silo.Write(state);
        Assert.Equal(silo.WriteOld(state), json);
        Assert.Matches("Green.*cba", json);
        Converted read = silo.Read<Converted>(json);
        Assert.Equal((Color.Green, "abc", true), (read.Color, read.Names[0], read.WasRead));
    }

    [Fact]
    public void An_application_keeps_its_resolver_and_is_refused_what_that_cannot_read()
    {
        var silo = new JsonSilo(cluster.Silo, settings => settings.ContractResolver = new Shouting());
        Assert.Contains("\"NUMBER\":3", silo.Write(new Box<int> { Number = 3 }));
        Assert.Equal(3, silo.Copy(new Box<int> { Number = 3 }).Number);
        Assert.Contains("VALUE", Assert.Throws<ArgumentException>(
            () => silo.Write(new Box<Dictionary<Cell, int>> { Value = new() { [new(1, 2)] = 3 } })).Message);
    }

    private static Shapes.Node Chain(int length) =>
        Enumerable.Range(1, length - 1).Aggregate(new Shapes.Node(), (next, _) => new() { Next = next });

    public sealed class Unmarked
    {
        public int Number { get; set; }
    }

    [GenerateSerializer]
    public sealed class Converted
    {
        [Id(0), JsonConverter(typeof(StringEnumConverter))] public Color Color { get; set; }

        [Id(1), JsonProperty("n")] public List<string?> Names { get; set; } = [];

        [Id(2), JsonIgnore] public bool WasRead { get; private set; }

        [System.Runtime.Serialization.OnDeserialized]
        private void NoteRead(System.Runtime.Serialization.StreamingContext context) => WasRead = true;
    }

    /// <summary>Orleans allows every class of an assembly that has Orleans in its name, as this one does.</summary>
    private sealed class Strict(ISerializationBinder inner) : ISerializationBinder
    {
        public Type BindToType(string? assemblyName, string typeName) => typeName.Contains(nameof(Unmarked))
            ? throw new JsonSerializationException("The type is not allowed.")
            : inner.BindToType(assemblyName, typeName);

        public void BindToName(Type serializedType, out string? assemblyName, out string? typeName) =>
            inner.BindToName(serializedType, out assemblyName, out typeName);
    }

    private sealed class Shouting : DefaultContractResolver
    {
        protected override string ResolvePropertyName(string propertyName) => propertyName.ToUpperInvariant();
    }

    private sealed class Reversing : JsonConverter<string>
    {
        public override void WriteJson(JsonWriter writer, string? value, JsonSerializer serializer) =>
            writer.WriteValue(string.Concat(value!.Reverse()));

        public override string? ReadJson(JsonReader reader, Type objectType, string? existingValue,
            bool hasExistingValue, JsonSerializer serializer) =>
            reader.Value is string text ? string.Concat(text.Reverse()) : null;
    }
}
