using System.Text;
using System.Text.Json.Nodes;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Server;
using Orleans.Raft.States;

namespace Orleans.Raft.Providers.Tests;

/// <summary>An older build writes the states of a newer one. The builds differ in the name of the outer class, which
/// the tests replace in the JSON.</summary>
[Collection(nameof(SharedCluster))]
public sealed class UnknownMemberTests(SharedCluster cluster)
{
    private JsonSilo _silo = new(cluster.Silo);
    private bool _isRollback = true;

    [Theory, InlineData(false), InlineData(true)]
    public async Task Values_and_defaults_stay_at_every_level(bool isLeftToJsonNet)
    {
        if (isLeftToJsonNet) _silo = new(cluster.Silo, settings => settings.Formatting = Formatting.Indented);
        var stored = new Newer.Cart
        {
            Debt = 500,
            IsActive = false,
            Plan = null,
            First = new() { Sku = "a", Discount = 1 },
            Lines = [new() { Sku = "b", Discount = 2 }, new() { Sku = "c", Discount = 3 }],
            ByName = new() { ["d"] = new() { Sku = "d", Discount = 4 } },
        };

        Newer.Cart read = await ChangeAsync(stored, cart => (cart.Visits, cart.Lines[1].Count) = (7, 9));

        Assert.Equal((7, 500, false, null), (read.Visits, read.Debt, read.IsActive, read.Plan));
        Assert.Equal([1, 2, 3, 4],
            read.Lines.Prepend(read.First!).Append(read.ByName["d"]).Select(one => one.Discount));
        Assert.Empty(_silo.Warnings);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task They_follow_their_object_and_a_new_object_has_none(bool isLeftToJsonNet)
    {
        if (isLeftToJsonNet) _silo = new(cluster.Silo, settings => settings.Formatting = Formatting.Indented);
        var stored = new Newer.Cart
        {
            First = new() { Sku = "a", Discount = 1 },
            Lines = [new() { Sku = "b", Discount = 2 }, new() { Sku = "c", Discount = 3 }],
        };

        Newer.Cart read = await ChangeAsync(stored,
            cart => (cart.Lines, cart.First) = ([cart.Lines[1], new() { Sku = "b" }, cart.First!], new() { Sku = "a" }),
            cart => cart.Lines[0].Sku = "renamed");

        Assert.Equal([0, 3, 0, 1], read.Lines.Prepend(read.First!).Select(line => line.Discount));
    }

    [Fact]
    public async Task A_copy_keeps_them_if_its_class_says_so()
    {
        var stored = new Newer.Cart
        {
            Home = new("Main St", "Oslo", 4),
            Places = [new("A", "Rome", 1), new("B", "Rome", 2), new("C", "Rome", 3)],
            Points = [new(1, 1, 5), new(2, 2, 6)],
        };

        Newer.Cart read = await ChangeAsync(stored,
            cart => cart.Home = cart.Home! with { Street = "Side St" },
            cart => cart.Home = cart.Home! with { City = "Bern" },
            cart => cart.Places = [cart.Places[2] with { City = "Pisa" }, cart.Places[0]],
            cart => cart.Places.Insert(1, new("D", "Rome")),
            cart => cart.Points = [new(9, 9), cart.Points[1] with { Y = 7 }, cart.Points[0]]);

        Assert.Equal(new("Side St", "Bern", 4), read.Home);
        Assert.Equal([3, 0, 1], read.Places.Select(place => place.Floor));
        Assert.Equal([0, 6, 5], read.Points.Select(point => point.Z));
        read = await ChangeAsync(stored, cart => cart.Home = null, cart => cart.Home = new("Main St", "Oslo"));
        Assert.Equal(0, read.Home!.Floor);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Without_a_declaration_a_replacement_is_refused_unless_they_have_their_initial_values(
        bool isLeftToJsonNet)
    {
        if (isLeftToJsonNet) _silo = new(cluster.Silo, settings => settings.Formatting = Formatting.Indented);
        _silo.Json.Codecs.Names.Add(MemberLog.BeginningOf(typeof(Newer.Card), ["Brand", "Holder"]));
        Action<Older.Cart> signIn = cart => cart.Card = new("visa", "bob");

        Newer.Card[] cards = [new("visa", "ann", "token"), new("visa", "ann", IsValid: false)];
        foreach (Newer.Card card in cards)
        {
            var refusal = await Assert.ThrowsAsync<ArgumentException>(() => ChangeAsync(new() { Card = card }, signIn));
            Assert.Matches(@"Older\.Card\.(Token|IsValid).*NewerMembers\.Keep.*NewerMembers\.Drop", refusal.Message);
        }
        Assert.Equal(new("visa", "bob"), (await ChangeAsync(new() { Card = new("visa", "ann") }, signIn)).Card);

        _silo.Settings[ReplacementRules.Setting] = $"{typeof(Older.Card).FullName!.Replace('+', '.')}:Drop";
        Assert.Equal(
            new("visa", "bob"), (await ChangeAsync(new() { Card = new("visa", "ann", "token") }, signIn)).Card);
    }

    [Fact]
    public async Task A_member_that_this_build_has_removed_goes_with_a_replaced_object()
    {
        _isRollback = false;

        Newer.Cart read = await ChangeAsync(new() { Card = new("visa", "ann", "token"), Debt = 5 },
            cart => cart.Card = new("visa", "bob"));

        Assert.Equal((null, 5), (read.Card!.Token, read.Debt));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_new_parameter_has_its_default_but_one_that_Orleans_has_left_out_is_zero(bool isLeftToJsonNet)
    {
        if (isLeftToJsonNet) _silo = new(cluster.Silo, settings => settings.Formatting = Formatting.Indented);
        const string Json = """{"Brand":"visa","Holder":"ann"}""";
        Assert.False(new JsonSilo(cluster.Silo).Read<Newer.Card>(Json).IsValid);

        _silo.Json.Codecs.Names.Add(MemberLog.BeginningOf(typeof(Newer.Card), ["Brand", "Holder"]));
        await _silo.Json.Codecs.Names.SaveAsync(default);

        Assert.True(_silo.Read<Newer.Card>(Json).IsValid);
        Assert.False(_silo.Copy(new Newer.Card("visa", "ann", IsValid: false)).IsValid);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_struct_keeps_them_when_all_its_known_members_are_zero(bool isLeftToJsonNet)
    {
        if (isLeftToJsonNet) _silo = new(cluster.Silo, settings => settings.Formatting = Formatting.Indented);
        var stored = new Newer.Cart { Corner = new(0, 0, 5), Frame = new(new(0, 0, 6), new(1, 1, 7)) };

        Newer.Cart read = await ChangeAsync(stored, cart => cart.Visits++, cart => cart.Frame = default, _ => { });

        Assert.Equal(new(0, 0, 5), read.Corner);
        Assert.Equal(new(new(0, 0, 6), new(0, 0, 7)), read.Frame);
    }

    [Fact]
    public async Task A_struct_keeps_them_when_it_only_equals_its_default()
    {
        Newer.Cart read = await ChangeAsync(new Newer.Cart { Price = new(0.0m, 0.00m) }, cart => cart.Visits++);

        Assert.Equal((1, 2), (read.Price.Net.Scale, read.Price.Tax.Scale));
    }

    [Fact]
    public async Task A_member_of_a_struct_that_is_zero_does_not_become_its_initial_value()
    {
        Newer.Cart read = await ChangeAsync(new Newer.Cart(), cart => cart.Size = cart.Size with { Width = 2 });

        Assert.Equal((2, 0), (read.Size.Width, read.Size.Scale));
    }

    [Fact]
    public async Task Structs_in_a_list_do_not_swap_them()
    {
        // The older build writes both alike, as the second one was stored.
        var stored = new Newer.Cart { Slots = [new(0, [], 1), new(null, [], 2)] };
        Assert.Equal([1, 2], (await ChangeAsync(stored, _ => { })).Slots.Select(slot => slot.Row));

        // Only the numbers in their dictionaries tell these apart, and the builds compute their getters differently.
        stored.Slots = [new(1, new() { ["a"] = 1 }, 1), new(1, new() { ["a"] = 2 }, 2)];
        Assert.Equal([2, 1], (await ChangeAsync(stored, cart => cart.Slots.Reverse())).Slots.Select(slot => slot.Row));
    }

    [Fact]
    public async Task A_copy_that_moves_to_another_place_keeps_them_if_its_first_member_names_only_it()
    {
        var stored = new Newer.Cart { Places = [new("A", "Rome", 1), new("B", "Rome", 2), new("B", "Oslo", 3)] };

        Newer.Cart read = await ChangeAsync(stored,
            cart => (cart.Home, cart.Places) = (cart.Places[0] with { City = "Pisa" }, cart.Places[1..]));
        Assert.Equal([1, 2, 3], read.Places.Prepend(read.Home!).Select(place => place.Floor));

        await Assert.ThrowsAsync<ArgumentException>(
            () => ChangeAsync(stored, cart => (cart.Home, cart.Places) = (new("B", "Pisa"), [])));
        read = await ChangeAsync(new Newer.Cart { Home = new("A", "Rome", 4) },
            cart => (cart.Home, cart.Places) = (null, [cart.Home! with { City = "Pisa" }]));
        Assert.Equal(4, read.Places[0].Floor);
    }

    [Fact]
    public async Task A_shared_record_takes_nothing_into_another_state()
    {
        var shared = new Older.Address("Main St", "Bern");
        await ChangeAsync(new Newer.Cart { Home = new("Main St", "Oslo", 4) }, cart => cart.Home = shared);

        Assert.DoesNotContain("Floor", _silo.Write(new Older.Cart { Home = shared }));
    }

    [Fact]
    public async Task Objects_and_lists_stay_shared_between_known_and_unknown_members()
    {
        Newer.Line kept = new() { Sku = "a" }, removed = new() { Sku = "b", Discount = 2 }, later = new() { Sku = "c" };
        var stored = new Newer.Cart { First = new() { Twin = later }, Lines = [kept, removed, later], Best = kept };
        (stored.Worst, stored.SameLines, kept.Twin) = (removed, stored.Lines, kept);

        Newer.Cart read = await ChangeAsync(stored,
            cart => (cart.Lines[0].Count, cart.Lines[1].Count, cart.Lines[2].Count) = (5, 6, 7),
            cart => cart.Lines.RemoveAt(1), cart => cart.Lines.Insert(0, new()));

        Assert.Equal([0, 5, 7], read.Lines.Select(line => line.Count));
        Assert.Same(read.Lines, read.SameLines);
        Assert.Same(read.Lines[1], read.Best);
        Assert.Same(read.Best, read.Best!.Twin);
        Assert.Same(read.Lines[2], read.First!.Twin);
        Assert.Equal(("b", 6, 2), (read.Worst!.Sku, read.Worst.Count, read.Worst.Discount));
    }

    [Fact]
    public async Task What_JSON_loses_of_an_unknown_value_stays_too()
    {
        var stored = new Newer.Cart
        {
            Fee = 0.00m,
            Any = (short)3,
            Tags = new(StringComparer.OrdinalIgnoreCase) { "Red" },
            ByPoint = new() { [(1, 2)] = new() { Discount = 8 } },
        };

        Newer.Cart read = await ChangeAsync(stored, cart => cart.Lines.Add(new()));

        Assert.Equal((2, (object?)(short)3, true), ((int)read.Fee.Scale, read.Any, read.Tags!.Contains("RED")));
        Assert.Equal(8, read.ByPoint[(1, 2)].Discount);
    }

    [Fact]
    public async Task A_member_that_is_declared_as_removed_is_dropped()
    {
        Newer.Cart read = await ChangeAsync(new Newer.Cart { Secret = "pin", Debt = 1 }, _ => { });

        Assert.Equal((null, 1), (read.Secret, read.Debt));
    }

    [Fact]
    public async Task A_value_that_needs_a_binary_copy_keeps_them_or_is_not_written()
    {
        var stored = new Newer.Cart { Part = new((short)1) { Tag = (short)3, Extra = 4 } };

        Assert.Equal(4, (await ChangeAsync(stored, cart => cart.Visits++)).Part!.Extra);
        var refusal =
            await Assert.ThrowsAsync<ArgumentException>(() => ChangeAsync(stored, cart => cart.Part!.Tag = (short)5));
        Assert.Contains("[RemovedMembers]", refusal.Message);
    }

    [Fact]
    public async Task A_binary_copy_that_only_an_unknown_member_needs_stays_or_the_write_is_refused()
    {
        var stored = new Newer.Cart { Part = new((short)1) { Note = (short)3 } };

        Assert.Equal((short)3, (await ChangeAsync(stored, cart => cart.Visits++, cart => cart.Visits++)).Part!.Note);
        var refusal =
            await Assert.ThrowsAsync<ArgumentException>(() => ChangeAsync(stored, cart => cart.Part!.Count++));
        Assert.Contains("[RemovedMembers]", refusal.Message);
    }

    [Fact]
    public async Task An_object_keeps_them_in_a_place_where_the_text_gives_it_no_id()
    {
        string json = Convert(_silo.Write(new Newer.Cart { Lines = [new() { Discount = 2 }] }), "Newer", "Older");
        Older.Cart cart = (await _silo.Json.DeserializeAsync<Older.Cart>(new BinaryData(json), default, this))!;
        Older.Line line = cart.Lines[0];

        (cart.Lines, cart.Shelf) = ([], new() { Lines = [line] });
        Assert.Contains("\"Discount\":2", Write());


        (cart.Lines, cart.Shelf) = ([line], null);
        Assert.Contains("\"Discount\":2", Write());
        // An object that only an ignored member has is not in the state.
        (cart.Lines, cart.LastRemoved) = ([], line);
        Assert.DoesNotContain("Discount", Write());

        string Write() => _silo.Json.SerializeFor(this, cart).ToString();
    }

    [Fact]
    public async Task Items_keep_them_after_the_application_has_got_settings_of_its_own()
    {
        // Only the codecs read the exact fee, and they identify the objects.
        string json = _silo.Write(new Newer.Cart { Fee = 0.00m, Lines = [new() { Sku = "a", Discount = 2 }] });
        _silo = new(cluster.Silo, settings => settings.Formatting = Formatting.Indented);
        Older.Cart? cart = await _silo.Json.DeserializeAsync<Older.Cart>(
            new BinaryData(Convert(json, "Newer", "Older")), default, this);

        _silo.Json.SerializeFor(this, cart);

        Assert.Contains("\"Discount\":2", _silo.Json.SerializeFor(this, cart).ToString());
    }

    [Fact]
    public async Task A_state_without_unknown_members_leaves_nothing_to_look_up()
    {
        await _silo.Json.DeserializeAsync<Older.Cart>(_silo.Json.Serialize(new Older.Cart()), default, holder: this);

        Assert.False(_silo.Json.Codecs.Unknown.IsUsed);
    }

    /// <summary>The older build reads the state, and writes it after each change.</summary>
    private async Task<Newer.Cart> ChangeAsync(Newer.Cart stored, params Action<Older.Cart>[] changes)
    {
        if (_isRollback) await RecordBuildsAsync();
        var holder = new object();
        string json = Convert(_silo.Write(stored), "Newer", "Older");
        Older.Cart cart = (await _silo.Json.DeserializeAsync<Older.Cart>(new BinaryData(json), default, holder))!;
        foreach (Action<Older.Cart> change in changes)
        {
            change(cart);
            json = _silo.Json.SerializeFor(holder, cart).ToString();
            // This refuses an object that has a name twice.
            Assert.NotNull(JsonNode.Parse(json, documentOptions: new() { AllowDuplicateProperties = false }));
        }
        return _silo.Read<Newer.Cart>(Convert(json, "Older", "Newer"));
    }

    /// <summary>Stores the logs of the older classes, and then adds what the newer ones would.</summary>
    private async Task RecordBuildsAsync()
    {
        StateCodecs codecs = _silo.Json.Codecs;
        foreach (Type older in typeof(Older).GetNestedTypes())
        {
            ClassRow log = MemberLog.RowOf(codecs.Classes.ContractOf(older)!)!;
            codecs.Names.Add(log);
            if (typeof(Newer).GetNestedType(older.Name) is not { } type) continue;
            var newer = (JsonObjectContract)codecs.Classes.ContractOf(type)!;
            codecs.Names.Add(log.With(MemberLog.RowOf(newer)!).With(InitialValues.RowOf(newer, codecs.Json) ?? log));
        }
        await codecs.Names.SaveAsync(default);
    }

    /// <summary>Also converts the binary copies, and renews the checksums of <c>$exact</c>.</summary>
    private static string Convert(string json, string from, string to)
    {
        byte[] before = Encoding.UTF8.GetBytes(json);
        byte[] after = Encoding.UTF8.GetBytes(json.Replace($"+{from}+", $"+{to}+"));
        return new BinaryData(ExactValues.Find(before) is not { } exact ? after : ExactValues.Append(
            [.. after.AsSpan(..json.LastIndexOf(",\"$exact\":", StringComparison.Ordinal)), (byte)'}'],
            exact.Values.Select(entry => entry with
            {
                Data = Encoding.Latin1.GetBytes(
                    Encoding.Latin1.GetString(entry.Data).Replace($"+{from}+", $"+{to}+")),
                Shape = null,
            }))).ToString();
    }

    public static class Older
    {
        [RemovedMembers("Secret")]
        public sealed class Cart
        {
            public int Visits { get; set; }
            public Line? First { get; set; }
            public List<Line> Lines { get; set; } = [];
            public Dictionary<string, Line> ByName { get; set; } = [];
            public Dictionary<(int, int), Line> ByPoint { get; set; } = [];
            public Card? Card { get; set; }
            public Address? Home { get; set; }
            public List<Address> Places { get; set; } = [];
            public List<Point> Points { get; set; } = [];
            public Part? Part { get; set; }
            public Point Corner { get; set; }
            public Frame Frame { get; set; }
            public Price Price { get; set; }
            public Size Size { get; set; }
            public List<Slot> Slots { get; set; } = [];
            public Shelf? Shelf { get; set; }
            [JsonIgnore] public Line? LastRemoved { get; set; }
        }

        /// <summary>Its items get no ids in the stored text.</summary>
        public sealed class Shelf
        {
            [JsonProperty(ItemIsReference = false)] public List<Line> Lines { get; set; } = [];
        }

        public sealed class Line
        {
            public string? Sku { get; set; }
            public int Count { get; set; }
        }

        public sealed record Card(string Brand, string Holder);

        public sealed record Address(string Street, string City);

        public record struct Point(int X, int Y);

        public record struct Frame(Point From, Point To);

        [GenerateSerializer]
        public record struct Price(decimal Net);

        public record struct Size(int Width);

        public record struct Slot(int Count, Dictionary<string, int> Stock)
        {
            public readonly List<int> Shown => Count == 0 ? [] : [Count];
        }

        /// <summary>Its constructor leaves the class to Json.NET, which loses the type of the tag.</summary>
        [GenerateSerializer]
        public sealed class Part(short count)
        {
            [Id(0)] public int Count { get; set; } = count;
            [Id(1)] public object? Tag { get; set; }
        }
    }

    public static class Newer
    {
        public sealed class Cart
        {
            public int Visits { get; set; }
            public Line? First { get; set; }
            public List<Line> Lines { get; set; } = [];
            public Dictionary<string, Line> ByName { get; set; } = [];
            public Dictionary<(int, int), Line> ByPoint { get; set; } = [];
            public Card? Card { get; set; }
            public Address? Home { get; set; }
            public List<Address> Places { get; set; } = [];
            public List<Point> Points { get; set; } = [];
            public Part? Part { get; set; }
            public Point Corner { get; set; }
            public Frame Frame { get; set; }
            public Price Price { get; set; }
            public Size Size { get; set; }
            public List<Slot> Slots { get; set; } = [];
            public int Debt { get; set; }
            public bool IsActive { get; set; } = true;
            public string? Plan { get; set; } = "trial";
            public Line? Best { get; set; }
            public Line? Worst { get; set; }
            public List<Line>? SameLines { get; set; }
            public decimal Fee { get; set; }
            public object? Any { get; set; }
            public HashSet<string>? Tags { get; set; }
            public string? Secret { get; set; }
        }

        [WhenReplaced(NewerMembers.Drop)]
        public sealed class Line
        {
            public string? Sku { get; set; }
            public int Count { get; set; }
            public int Discount { get; set; }
            public Line? Twin { get; set; }
        }

        public sealed record Card(string Brand, string Holder, string? Token = null, bool IsValid = true);

        [WhenReplaced(NewerMembers.Keep)]
        public sealed record Address(string Street, string City, int Floor);

        [WhenReplaced(NewerMembers.Keep)]
        public record struct Point(int X, int Y, int Z);

        public record struct Frame(Point From, Point To);

        [GenerateSerializer]
        public record struct Price(decimal Net, decimal Tax);

        [WhenReplaced(NewerMembers.Keep)]
        [method: JsonConstructor]
        public record struct Size(int Width)
        {
            public int Scale { get; init; } = 1;
        }

        public record struct Slot(int? Count, Dictionary<string, int> Stock, int Row)
        {
            public readonly List<int> Shown => Count == 1 ? [Row + 1] : [];
        }

        [GenerateSerializer]
        public sealed class Part(short count)
        {
            [Id(0)] public int Count { get; set; } = count;
            [Id(1)] public object? Tag { get; set; }
            [Id(2)] public int Extra { get; set; }
            [Id(3)] public object? Note { get; set; }
        }
    }
}
