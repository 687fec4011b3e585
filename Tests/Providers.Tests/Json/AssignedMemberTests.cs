using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Providers.Tests.Shapes;
using Orleans.Raft.Server;
using Orleans.Raft.States;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A read assigns each stored member, whatever the class's own code does.</summary>
[Collection(nameof(SharedCluster))]
public sealed class AssignedMemberTests(SharedCluster cluster)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_read_fills_only_the_objects_that_a_state_has_to_itself(bool byJsonNet)
    {
        JsonSilo silo = NewSilo(byJsonNet);
        string json = silo.Write(new Account { Notes = { "b" } }.With(10)).Replace("\"read\"", "\"delete\"");
        Account ann = silo.Read<Account>(json), bob = silo.Copy(new Account().With(5000));
        Assert.Equal((10, 5000, 0), (ann.Balance.Amount, bob.Balance.Amount, Money.Zero.Amount));
        Assert.Equal(["read"], silo.Read<Account>(json).Rights);
        Assert.Equal(["a", "b"], ann.Notes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Zero_false_and_null_survive_a_change_of_nullability(bool byJsonNet)
    {
        JsonSilo silo = NewSilo(byJsonNet);
        Next read = silo.Read<Next>(silo.Write(new First { Mail = false }).Replace("+First", "+Next"));
        Assert.Equal((0, false), (read.Limit, read.Mail));
        Assert.Null(silo.Copy(new Next { Limit = null }).Limit);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_default_of_an_earlier_version_follows_the_former_type_and_is_logged(bool byJsonNet)
    {
        const string Json = """{"$defaults":"Limit"}""";
        JsonSilo unaware = NewSilo(byJsonNet), aware = NewSilo(byJsonNet);
        Assert.Null(unaware.Read<Next>(Json).Limit);
        Assert.Contains("Next.Limit", Assert.Single(unaware.Warnings));

        aware.Json.Codecs.Names.Add(new ClassRow(typeof(Next).FullName!, [(0, "Limit"), (0, ClassRow.Zero)]));
        await aware.Json.Codecs.Names.SaveAsync(default);
        Assert.Equal(0, aware.Read<Next>(Json).Limit);
        Assert.Contains("Next.Limit", Assert.Single(aware.Warnings));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_constructor_neither_changes_nor_refuses_stored_values(bool byJsonNet)
    {
        JsonSilo silo = NewSilo(byJsonNet);
        Offer read = silo.Read<Offer>(NewSilo(false).Write(new Offer(100, 3) { Quantity = 0 }));
        Assert.Equal((120, 0), (read.Cents, read.Quantity));
        Assert.Matches("constructor of .*Offer", Assert.Single(silo.Warnings));
        Assert.Equal(120, silo.Copy(new Offer(100, 3)).Cents);
    }

    [Fact]
    public void A_value_that_only_a_failing_constructor_takes_is_not_dropped() => Assert.Contains("'Count'",
        Assert.Throws<JsonSerializationException>(() => NewSilo(false).Read<Counted>("""{"Count":-1}""")).Message);

    [Fact]
    public void The_rule_holds_with_a_resolver_of_the_application()
    {
        var silo = new JsonSilo(cluster.Silo, settings => settings.ContractResolver = new OwnResolver());
        Assert.Equal((10, 0), (silo.Copy(new Account().With(10)).Balance.Amount, Money.Zero.Amount));
        Assert.Equal((120, false), (silo.Copy(new Offer(100, 3)).Cents, silo.Copy(new Next { Mail = false }).Mail));
    }

    [Fact]
    public void The_rule_holds_with_a_resolver_that_chooses_its_contracts_and_those_stay_unchanged()
    {
        var resolver = new Choosing();
        var plain = new JsonSerializerSettings { ContractResolver = resolver };
        Box<List<Account>> accounts = new() { Value = [new Account().With(10)], Number = 0 };
        string before = JsonConvert.SerializeObject(accounts, plain);
        var silo = new JsonSilo(cluster.Silo, settings => settings.ContractResolver = resolver);

        Account read = silo.Copy(accounts).Value![0];

        Assert.Equal((10, 0, "read"), (read.Balance.Amount, Money.Zero.Amount, Assert.Single(read.Rights)));
        Assert.Equal((120, false), (silo.Copy(new Offer(100, 3)).Cents, silo.Copy(new Next { Mail = false }).Mail));
        Assert.Equal(before, JsonConvert.SerializeObject(accounts, plain));
        resolver.Chosen = new() { NamingStrategy = new CamelCaseNamingStrategy() };
        Assert.Contains("\"balance\"", silo.Write(accounts));
    }

    [Fact]
    public void A_setter_does_not_change_another_stored_member() =>
        Assert.Equal(250, NewSilo(false).Copy(new Rounded { Cents = 250 }).Cents);

    [Fact]
    public void The_items_of_a_list_can_get_a_wider_type() =>
        Assert.Equal([7L], NewSilo(false).Read<Box<List<long>>>(NewSilo(false).Write(new Box<List<int>> { Value = [7] })).Value);

    /// <summary>The rows of 0.1.0 and 0.2.0 have neither <c>$defaults</c> nor private members.</summary>
    [Theory]
    [InlineData("""{"$id":"1","$type":"ROW","Price":5.0,"Tags":LIST}""", "True 5.0 1")]
    [InlineData("""{"$id":"1","$type":"ROW","Price":5.0,"#_tags":LIST,"Tags":LIST,"$defaults":"Open,Limit"}""", "False 5.0 ")]
    [InlineData("""{"$id":"1","$type":"ROW","Price":5,"Limit":0,"#_tags":LIST,"Tags":LIST,"$defaults":"Open"}""", "False 5 0")]
    public void The_rows_of_each_release_open(string stored, string expected)
    {
        const string List = """
            {"$type":"System.Collections.Generic.List`1[[System.String, System.Private.CoreLib]], System.Private.CoreLib","$values":["b"]}
            """;
        Sample read = NewSilo(false).Read<Sample>(
            stored.Replace("LIST", List).Replace("ROW", $"{typeof(Sample)}, {typeof(Sample).Assembly.GetName().Name}"));
        Assert.Equal((expected, "b"), ($"{read.Open} {read.Price} {read.Limit}", Assert.Single(read.Tags)));
    }

    private JsonSilo NewSilo(bool byJsonNet) =>
        new(cluster.Silo, settings => settings.Formatting = byJsonNet ? Formatting.Indented : Formatting.None);

    private sealed class OwnResolver : DefaultContractResolver;

    private sealed class Choosing : IContractResolver
    {
        public DefaultContractResolver Chosen { get; set; } = new();

        public JsonContract ResolveContract(Type type) => Chosen.ResolveContract(type);
    }

    [GenerateSerializer]
    public sealed class Money
    {
        public static readonly Money Zero = new();

        [Id(0)] public int Amount { get; init; }
    }

    [GenerateSerializer]
    public sealed class Account
    {
        private static readonly List<string> RightsOfCustomers = ["read"];
        [NonSerialized] private readonly List<string> _notes = ["a"];

        [Id(0)] public Money Balance { get; private set; } = Money.Zero;

        public List<string> Notes => _notes;

        public List<string> Rights => Balance.Amount > 0 ? RightsOfCustomers : [];

        public Account With(int amount)
        {
            Balance = new() { Amount = amount };
            return this;
        }
    }

    [GenerateSerializer]
    public sealed class First
    {
        [Id(0)] public int Limit { get; set; }

        [Id(1)] public bool? Mail { get; set; }
    }

    [GenerateSerializer]
    public sealed class Next
    {
        [Id(0)] public int? Limit { get; set; } = 5;

        [Id(1)] public bool Mail { get; set; } = true;
    }

    [GenerateSerializer]
    public sealed class Offer(int cents, int quantity)
    {
        [Id(0)] public int Cents { get; } = cents * 120 / 100;

        [Id(1)] public int Quantity { get; set; } = quantity > 0 ? quantity : throw new ArgumentOutOfRangeException(nameof(quantity));
    }

    public sealed class Counted(int count)
    {
        private readonly uint _count = checked((uint)count);

        public int Count => (int)_count;
    }

    [GenerateSerializer]
    public sealed class Rounded
    {
        [Id(0)] public int Cents { get; set; }

        public int Euros { get => Cents / 100; set => Cents = value * 100; }
    }

    [GenerateSerializer]
    public sealed class Sample
    {
        [Id(0)] private readonly List<string> _tags = ["a"];

        [Id(1)] public bool Open { get; set; } = true;

        [Id(2)] public decimal Price { get; set; }

        [Id(3)] public int? Limit { get; set; } = 1;

        public List<string> Tags => _tags;
    }
}
