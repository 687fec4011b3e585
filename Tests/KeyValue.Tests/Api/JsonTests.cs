using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.Api.JsonShapes;

namespace Orleans.Raft.KeyValue.Tests.Api;

/// <summary>An object that is stored as JSON reads back with all its public data, or is refused by name.</summary>
public sealed class JsonTests
{
    private static readonly StringComparer AnyCase = StringComparer.OrdinalIgnoreCase;

    [Fact]
    public void Plain_values_are_kept_in_every_kind_of_member()
    {
        Kept(7);
        Kept<int?>(7);
        Kept<int?>(null);
        Kept("a\ud83d\ude00");
        Kept(double.NaN);
        Kept(1.50m);
        Kept(DayOfWeek.Friday);
        Kept(new DateTimeOffset(2020, 1, 2, 3, 4, 5, TimeSpan.FromHours(2)));
        Kept(new byte[] { 1, 2 });
        Kept((1, "a", 3, 4, 5, 6, 7, 8, 9));
        Kept<(int, string)?>((1, "a"));
        Kept(Tuple.Create(1, "a"));
        Kept(KeyValuePair.Create("a", 1));
        Kept(new { Id = 1, Tags = new[] { "a" } });
        Kept(new Complex(1, 2));
        Kept(new Vector2(1, 2));
        Kept(JsonNode.Parse("""{"a":1,"A":2}""")!.AsObject());
        Kept<Shape>(new Circle(2));
        Kept<Animal?>(null);
    }

    [Fact]
    public void Collections_are_kept_in_every_kind_of_member()
    {
        Kept(new Stack<int>([1, 2, 3]));
        Kept(new ConcurrentStack<int>([1, 2, 3]));
        Kept(new Queue<int>([1, 2, 3]));
        Kept(new LinkedList<int>([1, 2, 3]));
        Kept(new HashSet<string>(["a", "A"], StringComparer.Ordinal));
        Kept(new SortedDictionary<int, string> { [2] = "b", [1] = "a" });
        Kept(new Dictionary<string, int> { ["a"] = 1, ["A"] = 2 });
        Kept(ImmutableArray.Create(1, 2));
        Kept(ImmutableQueue.Create(1, 2));
        Kept(Enumerable.Range(1, 3).Select(number => number * 2));
        Kept<IReadOnlyList<int>>([1, 2]);
        Kept<IReadOnlyList<byte>>(new byte[] { 1, 2 });
        Kept(new Numbers { 1, 2 });
        Kept(new Headers { ["a"] = 1 });
        Kept(new Dictionary<string, object?> { ["a"] = JsonSerializer.SerializeToElement(1), ["b"] = null });
    }

    [Fact]
    public void Classes_are_kept_in_every_kind_of_member()
    {
        Kept(new Basket { Items = { "a" } });
        Kept(new Order().Add(5));
        Kept(new Ledger().Add(5));
        Kept(new Measured().Add("tea"));
        Kept(new Aliased().Add(5));
        Kept(new Twins { count = 2, Items = { 3 } });
        Kept(new Names { Fixed = { ["a"] = 2 }, Settable = { ["b"] = 3 }, Falling = { 1, 2 } });
        var emptied = new Basket();
        emptied.Items.Clear();
        Kept(emptied);
    }

    [Fact]
    public void What_cannot_read_back_is_refused_in_every_kind_of_member()
    {
        Refused<Animal>(new Dog());
        Refused<Shape>(new Square(1));
        Refused<Shape>(new Line(1));
        Refused<IComparable>(5);
        Refused(new Box<object> { Content = new Dog() }, "Content");
        Refused(new Dictionary<string, object> { ["a"] = new Dog() });
        Refused(new object[] { "a", new Dog[] { new() } });
        Refused(new object[] { new List<object> { new Dog() } });
        Refused(new Hashtable { [1] = null });
        Refused(new Dictionary<object, int> { [1] = 1 });
        Refused(new Cents().Add(150), "Euros");
        Refused(new Digested().With("a"), "Digest");
        Refused(new object[] { "half \ud83d" });
        Refused(new Payable().Pay(), "Day");
        Refused(new Viewed().Add(1), "Items");
        Refused(new Observed { Items = { 1 } }, "Changes");
        Refused(new Hashed("secret"), "Password");
        Refused(new Counting { Text = "a" }, "Edits");
        Refused(new Omitted { Retries = 0 }, "Retries");
        Refused(new Populated(), "Items");
        Refused(new Renamed(), "Name");
        Refused(new Unbound(1));
        Refused(new Opaque(1));
        Refused(new Grid());
        Refused(new StringBuilder("a"));
        Refused(new BigInteger(7));
        Refused("half \ud83d");
        Refused(new Dictionary<char, int> { ['\ud83d'] = 1 });
        Refused(new Page { Total = 1 }, "Total");
        Refused<List<int>>(new Page { Total = 1 }, "Total");
        Refused(new Seeded());
        Refused(ImmutableStack.Create(1, 2));
        Refused(new Box<ReadOnlyCollection<int>> { Content = new([1]) }, "Content");
        Refused(new Box<ConcurrentBag<int>> { Content = [1] }, "Content");
        Refused(new HashSet<string>(["a"], AnyCase));
        Refused(ImmutableDictionary.Create<string, int>(AnyCase).Add("a", 1));
    }

    [Fact]
    public void Computed_getters_are_written_and_never_read()
    {
        Assert.Contains("\"Upper\":\"ADA\"", Write(new Computed { Name = "Ada" }), StringComparison.Ordinal);
        Assert.Equal("EVE", Read<Computed>("""{"Name":"Eve","Upper":"ADA","Gate":{},"Order":{}}""").Upper);
        Assert.Equal([2, 3], Read<Ledger>("""{"Entries":[3,2],"Sorted":[1]}""").Sorted);
        Assert.Equal("""{"IsEmpty":false,"Content":5}""", Write(new Field<int> { Content = 5 }));
    }

    [Fact]
    public void A_value_that_an_earlier_formula_has_computed_does_not_stop_writes()
    {
        Invoice invoice = Read<Invoice>("""{"Net":10,"Gross":11}""");
        Assert.Equal("""{"Net":10,"Gross":12.0}""", Write(invoice));
    }

    [Fact]
    public void A_query_may_give_other_items_each_time_but_each_must_read_back()
    {
        int calls = 0;
        IEnumerable<int> numbers = ((int[])[1, 2]).Where(_ => true).Select(_ => ++calls);
        Assert.Equal("[1,2]", Write(numbers));
        Assert.Throws<ArgumentException>(() => Write(numbers.Select(Animal (_) => new Dog())));
        Assert.Equal("""[{"Names":[1,2]}]""", Write(new[] { new { Names = ((int[])[2, 1]).Order() } }));
    }

    [Fact]
    public void Sets_cycles_and_unusual_members_that_read_back_are_written()
    {
        ImmutableHashSet<Animal> animals = [.. Enumerable.Range(0, 20).Select(n => new Animal { Name = $"{n}" })];
        Assert.Equal(20, Read<ImmutableHashSet<Animal>>(Write(animals)).Count);
        Assert.Equal("{}", Write(new Extensible { Rest = [] }));
        Assert.Equal("a", Read<Letter>(Write(new Letter { Body = "a"u8.ToArray() })).Text);
        Assert.Equal("""{"Lines":[]}""", Write(new Owner()));
    }

    [Fact]
    public void A_class_keeps_its_comparers_and_its_own_references_to_a_collection()
    {
        Names names = Read<Names>("""{"Fixed":{"a":1},"Settable":{"b":2},"Falling":[1,2]}""");
        Assert.Equal((1, 1, 2, 2), (names.Fixed.Count, names.Fixed["A"], names.Settable["B"], names.Falling.First()));
        Assert.Equal(2, Read<Names>("""{"Settable":{"b":1,"B":2}}""").Settable.Count);
        Assert.Equal([4, 5], Read<Aliased>("""{"Items":[4]}""").Add(5).Items);
        Assert.Equal(["a"], Read<SharedDefaults>("""{"Items":["a"]}""").Items);
        Assert.Equal(["default"], SharedDefaults.Defaults);
    }

    [Fact]
    public void The_attributes_of_a_class_are_obeyed()
    {
        const string Json = """{"n":2,"Pet":{"Tricks":3,"Name":null},"more":4}""";
        Assert.Equal(Json, Write(Read<Annotated>(Json)));
    }

    [Fact]
    public void Values_of_earlier_releases_read()
    {
        Assert.Equal(["first", "a"], Read<Basket>("""{"Items":["first","a"]}""").Items);
        Assert.Equal(["first"], Read<Basket>("{}").Items);
        Assert.Equal(0, Read<Field<int>>("""{"IsEmpty":false}""").Content);
        Assert.Equal(7, Read<Required>("""{"Id":7}""").Id);
        Assert.Equal(3, Read<Stack<int>>("[3,2,1]").Peek());
        Assert.Equal(5, Assert.IsType<JsonElement>(Read<Box<object>>("""{"content":5}""").Content).GetInt32());
        Assert.Equal("a", Read<Animal>("""{"Tricks":1,"Name":"a"}""").Name);
    }

    [Fact]
    public void Plain_values_that_are_declared_as_object_read_back_as_elements()
    {
        var view = new Dictionary<string, object> { ["a"] = "dark", ["b"] = new object[] { 3, true, new { X = 1 } } };
        Assert.All(Owners(view), owner =>
            Assert.Equal("""{"a":"dark","b":[3,true,{"X":1}]}""", Write(owner.RoundTrip())));
        string written = Write(new WrittenSetter<object> { Content = 5 });
        Assert.Equal("5", Read<WrittenSetter<object>>(written).Content!.ToString());
    }

    [Fact]
    public void Views_queries_and_classes_with_callbacks_are_still_written()
    {
        var prices = new Dictionary<string, int> { ["b"] = 2, ["a"] = 1 };
        Assert.Equal(["b", "a"], Read<List<string>>(Write(prices.Keys)));
        Assert.Equal([1, 2], Read<List<int>>(Write(prices.Values.Order())));
        Assert.Equal([2, 1], Read<List<int>>(Write(prices.Values.ToList().AsReadOnly())));
        Assert.Equal(prices, Read<Dictionary<string, int>>(Write(prices.AsReadOnly())));
        Assert.Equal("""{"Names":["a","b"]}""", Write(new { Names = prices.Keys.Order() }));
        Assert.Throws<ArgumentException>(() => Write(new List<Animal> { new Dog() }.AsReadOnly()));
        Assert.Equal("""{"Id":7}""", Write(new Notifying { Id = 7 }));
    }

    [Fact]
    public void A_refused_call_changes_nothing_and_the_options_of_a_caller_are_obeyed()
    {
        var cluster = StoreCluster.Start();
        KvClient store = cluster.CreateClient();
        cluster.Run(async () =>
        {
            var lossy = new Box<Animal> { Content = new Dog() };
            StoreTransaction transaction = store.Transaction().Put("other", "v");
            Func<Task>[] writes =
            [
                () => store.PutJsonAsync("k", lossy), () => store.PutJsonAsync("k", lossy, CancellationToken.None),
                () => store.PutJsonAsync("k", lossy, ifVersion: 0), () => transaction.PutJson("k", lossy).CommitAsync(),
                () => transaction.PutJson("k"u8.ToArray(), lossy).CommitAsync(),
            ];
            foreach (Func<Task> write in writes)
            {
                KeyValueArgumentException refusal = await Assert.ThrowsAsync<KeyValueArgumentException>(write);
                Assert.Equal("BadArgument", refusal.Code);
                Assert.StartsWith("Box<Animal>.Content would not read back", refusal.Message, StringComparison.Ordinal);
            }
            Assert.True((await transaction.CommitAsync()).Committed);
            Assert.Null(await store.GetTextAsync("k"));

            await store.PutJsonAsync("k", lossy, json: JsonSerializerOptions.Web);
            Assert.Equal("""{"content":{"name":null}}""", await store.GetTextAsync("k"));
            await store.PutJsonAsync("k", new Basket { Items = { "a" } });
            Assert.Equal(["first", "a"], (await store.GetJsonAsync<Basket>("k"))!.Items);
            Basket? plain = await store.GetJsonAsync<Basket>("k", json: JsonSerializerOptions.Default);
            Assert.Equal(["first"], plain!.Items);
        });
    }

    [Fact]
    public void Every_call_with_JSON_warns_a_trimmed_application()
    {
        MethodInfo[] calls = [.. typeof(IKeyValueStore).Assembly.ExportedTypes.SelectMany(type => type.GetMethods())
            .Where(method => method.IsGenericMethod && method.Name.Contains("Json", StringComparison.Ordinal))];
        Assert.NotEmpty(calls);
        Assert.All(calls, call => Assert.True(call.IsDefined(typeof(RequiresUnreferencedCodeAttribute))));
    }

    private static string Write<T>(T value) =>
        Encoding.UTF8.GetString(JsonValues.Write(value, null, message => new ArgumentException(message)));

    private static T Read<T>(string json) => JsonValues.Read<T>(Encoding.UTF8.GetBytes(json), null)!;

    /// <summary>Puts a value into each kind of member. Each function writes it, and reads it back.</summary>
    private static (string Path, Func<T?> RoundTrip)[] Owners<T>(T value)
    {
        return
        [
            ("", () => Copy(value)),
            ("", () => Copy(new List<T> { value })[0]),
            ("", () => Copy(new Dictionary<int, T[]> { [1] = [value] })[1][0]),
            (".Item2", () => Copy((1, value)).value),
            (".Content", () => Copy(new Box<T> { Content = value }).Content),
            (".Content", () => Copy(new Field<T> { Content = value }).Content),
            (".Content", () => Copy(new ReadonlyField<T>(value)).Content),
            (".Content", () => Copy(new PrivateSetter<T>().With(value)).Content),
            (".Content", () => Copy((Inherited<T>)new Inherited<T>().With(value)).Content),
            (".Content", () => Copy(new GetterOnly<T>(value, 0)).Content),
            (".Content", () => Copy(new BehindGetter<T>().With(value)).Content),
            (".Content", () => Copy(new WrittenSetter<T> { Content = value }).Content),
            (".Content", () => Copy(new Positional<T>(value)).Content),
            (".Content", () => Copy(new Frozen<T>(value)).Content),
            (".Content.Content", () => Copy(new Box<Frozen<T>?> { Content = new(value) }).Content!.Value.Content),
        ];

        static TOwner Copy<TOwner>(TOwner owner) => Read<TOwner>(Write(owner));
    }

    private static void Kept<T>(T value) =>
        Assert.All(Owners(value), owner => Assert.Equal(Show(value), Show(owner.RoundTrip())));

    private static void Refused<T>(T value, string? member = null) => Assert.All(Owners(value), owner =>
    {
        string message = Assert.Throws<ArgumentException>(() => owner.RoundTrip()).Message;
        Assert.Contains($"{owner.Path}{(member is null ? "" : $".{member}")} would not read back", message,
            StringComparison.Ordinal);
    });

    /// <summary>All public data of a value, found by reflection and without the serializer.</summary>
    private static string Show(object? value) => value switch
    {
        null => "null",
        DateTimeOffset time => $"{time:O}",
        string or IFormattable or bool or JsonElement or JsonNode => $"{value.GetType().Name} {value}",
        IEnumerable items => $"[{string.Join(", ", items.Cast<object>().Select(Show))}]",
        _ => value.GetType().Name + Show(value.GetType().GetProperties().Select(property => property.GetValue(value))
            .Concat(value.GetType().GetFields().Where(one => !one.IsStatic).Select(one => one.GetValue(value)))),
    };
}
