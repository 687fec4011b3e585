using Newtonsoft.Json;
using Orleans.Raft.Providers.Tests.Shapes;
using Orleans.Raft.Server;
using Orleans.Raft.States;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Forms of classes that released programs may have, and that the generated classes lack.</summary>
[Collection(nameof(SharedCluster))]
public sealed class ClassFormTests(SharedCluster cluster)
{
    public static TheoryData<bool> Readers => [false, true];

    [Theory, MemberData(nameof(Readers))]
    public void A_set_keeps_its_comparer_beside_a_setter_with_code(bool byJsonNet) =>
        Assert.Same(StringComparer.OrdinalIgnoreCase, NewSilo(byJsonNet).Copy(new Tagged("n") { Tags = { "a" } }).Tags.Comparer);

    [Fact]
    public void A_getter_is_filled_if_the_constructor_needs_its_arguments() =>
        Assert.Equal(["a"], NewSilo().Copy(new Cart("Ann") { Notes = { "a" } }).Notes);

    [Fact]
    public void A_getter_is_filled_if_the_constructor_needs_the_root()
    {
        var root = new Invoice();
        root.Lines.AddRange(new Line(root) { Notes = { "a" } }, new Line(root) { Notes = { "b" } });
        Assert.Equal(["a", "b"], NewSilo().Copy(root).Lines.SelectMany(line => line.Notes));
    }

    [Theory, MemberData(nameof(Readers))]
    public void A_getter_is_filled_if_a_setter_creates_its_list(bool byJsonNet) =>
        Assert.Equal(["a"], NewSilo(byJsonNet).Copy(new Late { Size = 1, Notes = { "a" } }).Notes);

    [Theory, MemberData(nameof(Readers))]
    public void A_getter_is_refused_by_name_if_a_failing_constructor_has_not_created_its_list(bool byJsonNet) =>
        Assert.Contains("'Notes'", Assert.Throws<JsonSerializationException>(
            () => NewSilo(byJsonNet).Read<Line>("""{"Notes":["a"]}""")).Message);

    [Theory, MemberData(nameof(Readers))]
    public void A_view_with_a_private_setter_stays_attached(bool byJsonNet) =>
        Assert.Equal(["a", "b"], NewSilo(byJsonNet).Copy(new Order(["a"])).Add("b").Lines);

    [Theory, MemberData(nameof(Readers))]
    public void A_list_with_a_private_setter_stays_attached(bool byJsonNet) =>
        Assert.Equal(["a", "b"], NewSilo(byJsonNet).Copy(new Basket().Add("a")).Add("b").Lines);

    [Theory, MemberData(nameof(Readers))]
    public void An_initial_object_without_a_usable_constructor_is_filled(bool byJsonNet)
    {
        Customer read = NewSilo(byJsonNet).Copy(new Customer { Wallet = { Cents = 5, Notes = { "a" } }, Notes = { "b" } });
        Assert.Equal((5, "a", "b"), (read.Wallet.Cents, Assert.Single(read.Wallet.Notes), Assert.Single(read.Notes)));
    }

    [Fact]
    public void An_initial_object_without_a_setter_is_filled_after_the_constructor() =>
        Assert.Equal(["a"], NewSilo().Copy(new Tenant("n") { Wallet = { Cents = 5, Notes = { "a" } } }).Wallet.Notes);

    [Theory, MemberData(nameof(Readers))]
    public void A_static_list_that_a_filled_getter_chooses_stays_unchanged(bool byJsonNet)
    {
        JsonSilo silo = NewSilo(byJsonNet);
        Assert.Equal(["all"], silo.Read<User>(silo.Write(new User { Roles = { "admin" } }).Replace("\"all\"", "\"old\"")).Rights);
    }

    [Theory, MemberData(nameof(Readers))]
    public void An_unrelated_private_member_does_not_excuse_a_lost_argument(bool byJsonNet) =>
        Assert.Contains("'Count'", Assert.Throws<JsonSerializationException>(
            () => NewSilo(byJsonNet).Read<Counted>("""{"Count":-1,"#_other":1}""")).Message, StringComparison.OrdinalIgnoreCase);

    [Theory, MemberData(nameof(Readers))]
    public async Task A_default_that_may_be_a_null_from_a_rollback_is_logged(bool byJsonNet)
    {
        JsonSilo silo = NewSilo(byJsonNet);
        silo.Json.Codecs.Names.Add(new ClassRow(
            typeof(AssignedMemberTests.Next).FullName!, [(0, "Limit"), (0, ClassRow.Zero), (0, DefaultsMember.Nulls)]));
        await silo.Json.Codecs.Names.SaveAsync(default);
        silo.Read<AssignedMemberTests.Next>("""{"$defaults":"Limit"}""");
        Assert.Matches("Next.Limit.*reads as zero", Assert.Single(silo.Warnings));
    }

    [Theory, MemberData(nameof(Readers))]
    public void A_value_beside_the_list_of_defaults_counts(bool byJsonNet)
    {
        var read = NewSilo(byJsonNet).Read<AssignedMemberTests.Next>("""{"Mail":false,"Limit":null,"$defaults":"Limit,$null"}""");
        Assert.Equal((false, null), (read.Mail, read.Limit));
    }

    [Theory, MemberData(nameof(Readers))]
    public void A_static_property_can_be_shown(bool byJsonNet) =>
        Assert.Matches("\"Schema\": ?2", NewSilo(byJsonNet).Write(NewSilo(byJsonNet).Copy(new Versioned())));

    [Fact]
    public void A_setter_that_copies_its_string_runs_once() => Assert.Equal(1, NewSilo().Copy(new Titled { Title = "ab" }).Sets);

    [Fact]
    public void A_failing_constructor_does_not_fail_a_write() => Assert.Contains("\"a\"", NewSilo().Write(new Fragile(["a"])));

    [Theory, MemberData(nameof(Readers))]
    public void A_converter_gets_the_initial_object_of_a_member_without_a_setter(bool byJsonNet) =>
        Assert.Equal(["a", "b"], NewSilo(byJsonNet).Copy(new Joined { Words = { "a", "b" } }).Words);

    [Theory, MemberData(nameof(Readers))]
    public void A_getter_reads_back_if_its_list_is_created_late_or_begins_shared(bool byJsonNet)
    {
        Keeper read = NewSilo(byJsonNet).Copy(new Keeper { OnDemand = { 1 }, Deferred = { 2 } }.With(3));
        Assert.Equal([[1], [2], [3], [3]], [read.OnDemand, read.Deferred, read.Replaced, [.. read.View]]);
        Assert.Empty(new Keeper().Replaced);
    }

    [Theory, MemberData(nameof(Readers))]
    public void A_constructor_links_its_arguments_but_does_not_change_their_values(bool byJsonNet)
    {
        Bill read = NewSilo(byJsonNet).Copy(new Bill([new() { Cents = 100 }]));
        Assert.Equal([120, 5], read.Items.Select(item => item.Cents));
        Assert.Same(read, read.Items[0].Bill);
    }

    [Theory, MemberData(nameof(Readers))]
    public void A_setter_without_an_id_meets_the_stored_members(bool byJsonNet)
    {
        JsonSilo silo = NewSilo(byJsonNet);
        Assert.Equal((250, 0), (silo.Copy(new Forwarder { Item = new() { Cents = 250 } }).Item.Cents, Forwarder.Free.Cents));
        Assert.Equal(300, silo.Read<Forwarder>("""{"Item":{},"Euros":3}""").Item.Cents);
    }

    private JsonSilo NewSilo(bool byJsonNet = false) =>
        new(cluster.Silo, settings => settings.Formatting = byJsonNet ? Formatting.Indented : Formatting.None);

    [GenerateSerializer]
    public sealed class Tagged(string name)
    {
        [Id(0)] public string Name { get; set => field = value.Trim(); } = name;

        [Id(1)] public HashSet<string> Tags { get; } = new(StringComparer.OrdinalIgnoreCase);
    }

    [GenerateSerializer]
    public sealed class Joined
    {
        [Id(0), JsonConverter(typeof(Joining))] public List<string> Words { get; } = [];
    }

    public sealed class Joining : JsonConverter<List<string>>
    {
        public override void WriteJson(JsonWriter writer, List<string>? value, JsonSerializer serializer) =>
            writer.WriteValue(string.Join(' ', value!));

        public override List<string> ReadJson(
            JsonReader reader, Type objectType, List<string>? existingValue, bool hasExistingValue, JsonSerializer serializer)
        {
            existingValue!.AddRange($"{reader.Value}".Split(' '));
            return existingValue;
        }
    }

    [GenerateSerializer]
    public sealed class Keeper
    {
        private static readonly List<int> None = [];
        [Id(0)] private readonly List<int> _stored = [];
        [NonSerialized] private readonly Lazy<List<int>> _deferred = new();
        [NonSerialized] private readonly IReadOnlyList<int> _view;
        [NonSerialized] private List<int> _replaced = None;
        [NonSerialized] private List<int>? _onDemand;

        public Keeper() => _view = _stored.AsReadOnly();

        public List<int> OnDemand => _onDemand ??= [];

        public List<int> Deferred => _deferred.Value;

        public List<int> Replaced => _replaced;

        public IReadOnlyList<int> View => _view;

        public Keeper With(int number)
        {
            _stored.AddRange(_replaced = [number]);
            return this;
        }
    }

    [GenerateSerializer]
    public sealed class Bill
    {
        public Bill(List<Item> items)
        {
            items.ForEach(item => (item.Cents, item.Bill) = (item.Cents * 120 / 100, this));
            (Items = items).Add(new() { Cents = 5 });
        }

        [Id(0)] public List<Item> Items { get; }
    }

    [GenerateSerializer]
    public sealed class Item
    {
        [Id(0)] public int Cents { get; set; }

        [JsonIgnore, NonSerialized] internal Bill? Bill;
    }

    [GenerateSerializer]
    public sealed class Forwarder
    {
        public static readonly Item Free = new();

        [Id(0)] public Item Item { get; set; } = Free;

        public int Euros { get => Item.Cents / 100; set => Item.Cents = value * 100; }
    }

    public abstract class Noted
    {
        private readonly List<string> _notes;

        protected Noted(object? needed)
        {
            ArgumentNullException.ThrowIfNull(needed);
            _notes = [];
        }

        public List<string> Notes => _notes;
    }

    [GenerateSerializer]
    public sealed class Cart(string owner) : Noted(owner)
    {
        [Id(0), JsonProperty(Required = Required.Always)] public string Owner { get; } = owner;
    }

    [GenerateSerializer]
    public sealed class Invoice
    {
        [Id(0)] public List<Line> Lines { get; } = [];
    }

    [GenerateSerializer]
    public sealed class Line
    {
        [NonSerialized] private readonly List<string> _notes;

        public Line(Invoice invoice)
        {
            ArgumentNullException.ThrowIfNull(invoice);
            (Invoice, _notes) = (invoice, []);
        }

        [Id(0)] public Invoice Invoice { get; }

        public List<string> Notes => _notes;
    }

    [GenerateSerializer]
    public sealed class Late
    {
        [NonSerialized] private List<string> _notes = null!;

        [Id(0)] public int Size { get; set => (field, _notes) = (value, []); }

        public List<string> Notes => _notes;
    }

    [GenerateSerializer]
    public sealed class Order
    {
        [NonSerialized] private readonly List<string> _lines;

        public Order(IEnumerable<string> lines) => Lines = (_lines = [.. lines]).AsReadOnly();

        [Id(0)] public int Number { get; set; }

        [field: NonSerialized] public IReadOnlyList<string> Lines { get; private set; }

        public Order Add(string line)
        {
            _lines.Add(line);
            return this;
        }
    }

    [GenerateSerializer]
    public sealed class Basket
    {
        [NonSerialized] private readonly List<string> _lines = [];

        public Basket() => Lines = _lines;

        [Id(0)] public int Number { get; set; }

        [field: NonSerialized] public IReadOnlyList<string> Lines { get; private set; }

        public Basket Add(string line)
        {
            _lines.Add(line);
            return this;
        }
    }

    [GenerateSerializer]
    public sealed class Wallet
    {
        [NonSerialized] private readonly List<string> _notes = [];

        public Wallet(string currency) => Currency = currency;

        public Wallet(int cents) => Cents = cents;

        [Id(0)] public string? Currency { get; set; }

        [Id(1)] public int Cents { get; set; }

        public List<string> Notes => _notes;
    }

    [GenerateSerializer]
    public sealed class Customer
    {
        [NonSerialized] private readonly List<string> _notes = [];

        [Id(0)] public Wallet Wallet { get; set; } = new("EUR");

        public List<string> Notes => _notes;
    }

    [GenerateSerializer]
    public sealed record Tenant(string Name)
    {
        [Id(0)] public Wallet Wallet { get; } = new("EUR");
    }

    [GenerateSerializer]
    public sealed class User
    {
        private static readonly List<string> AdminRights = ["all"], UserRights = ["read"];
        [NonSerialized] private readonly List<string> _roles = [];

        public List<string> Roles => _roles;

        public List<string> Rights => _roles.Contains("admin") ? AdminRights : UserRights;
    }

    [GenerateSerializer]
    public sealed class Counted(int count)
    {
        [NonSerialized] private readonly uint _count = checked((uint)count);
        [Id(0)] private int _other;

        public int Count => (int)_count;

        public int Next() => ++_other;
    }

    [GenerateSerializer]
    public sealed class Versioned
    {
        [JsonProperty] public static int Schema => 2;
    }

    [GenerateSerializer]
    public sealed class Titled
    {
        [Id(0)] public string? Title { get; set => (field, Sets) = (new string(value.AsSpan()), Sets + 1); }

        [Id(1), JsonIgnore] public int Sets { get; private set; }
    }

    [GenerateSerializer]
    public sealed class Fragile(List<string> items)
    {
        public Fragile() : this([]) => throw new InvalidOperationException("It is not configured yet.");

        [Id(0)] public List<string> Items { get; set; } = items;
    }
}
