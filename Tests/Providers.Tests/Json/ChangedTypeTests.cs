using System.Numerics;
using System.Runtime.Serialization;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Providers.Tests.Shapes;
using Orleans.Raft.Server;
using Orleans.Raft.States;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A member's type has changed since its value was stored. With an own resolver, Json.NET reads the whole state.</summary>
[Collection(nameof(SharedCluster))]
public sealed class ChangedTypeTests(SharedCluster cluster)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_value_that_would_become_another_number_fails_the_read(bool hasOwnResolver)
    {
        JsonSilo silo = NewSilo(hasOwnResolver);
        Refused<long>("19.99");
        Refused<uint?>("0.5");
        Refused<BigInteger>("19.99");
        Refused<DayOfWeek>("4294967297");
        Refused<Dictionary<decimal, int>>("""{"1,5":1}""");
        Refused<byte>("256");
        Refused<byte>("0.5");
        Refused<int?>("0.5");
        Refused<short>("0.5");
        Refused<int?>("1.0");
        Refused<ulong>("-1");
        Refused<DayOfWeek>("0.5");
        Refused<decimal>("1E+300");
        Refused<float>("\"1E+300\"");
        Refused<double>($"1{new string('0', 310)}");
        Refused<long>("\"20.0\"");
        Refused<int>("\"007\"");
        Refused<long?>("\"+47\"");
        Refused<double>("\"1.10\"");
        Refused<List<int>>("""["7","007"]""");
        Refused<Dictionary<int, int>>("""{"007":1}""");
        Refused<Price>("""{"amount":19.99}""");
        Refused<Prices>("""{"Amounts":[19.99]}""");
        Refused<long>("""19.99,"Other":[NaN,-Infinity,undefined,new Date(5),"é\"NaN"]""");
        Refused<Order>("""{"Price":{"Amount":19.99}}""");
        Refused<Till>("""{"Counts":{"Amounts":[19.99]}}""");
        Refused<Till>("""{"Spare":{"Amount":19.99}}""");
        Refused<Till>("""{"Any":{"Value":19.99}}""");
        Refused<Safe>("""{"Cash":{"Amount":19.99}}""");
        Refused<Safe>("""{"Price":{"Amount":19.99}}""");
        Refused<Safe>("""{"Drawer":{"Counts":{"Amounts":[19.99]}}}""");
        Refused<Safe>("""{"Drawer":{"Cash":{"Amount":19.99}}}""");
        Refused<Safe>("""{"Any":{"Value":19.99}}""");
        Refused<Shelf>("""{"Any":{"Value":19.99}}""");
        Refused<Account>("""{"Opening":{"Amount":1},"Current":{"Amount":19.99}}""");
        Refused<Shop>("""{"Safe":{"Any":{"Value":19.99}}}""");
        Refused<Box<long>>("""{"Value":19.99,"$type":"Gone"}""");
        Refused<Parcel>("""{"Plain":{"$type":"Gone","Value":19.99}}""");
        if (hasOwnResolver) Refused<Cart>("""{"First":{"$id":"2","Value":19.99},"Lines":[{"$ref":"2"}]}""");
        Refused<decimal>("NaN");
        Refused<long>("1E-40");
        Refused<long>("9007199254740993.0");
        Refused<bool>("7");
        Refused<float>("1E+300");
        Refused<decimal>("\"1,5\"");
        Refused<List<long>>("""{"$id":"2","$values":[1,2.5]}""");
        Refused<Dictionary<string, ulong>>("""{"a":2.5}""");

        void Refused<T>(string value) =>
            Assert.Contains("does not fit", Assert.ThrowsAny<JsonSerializationException>(() => Read<T>(silo, value)).Message);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_value_that_fits_is_converted(bool hasOwnResolver)
    {
        JsonSilo silo = NewSilo(hasOwnResolver);
        Assert.Equal(20, Read<long>(silo, "20.00"));
        Assert.Equal(1_000_000_000_000_000, Read<long>(silo, "1E+15"));
        Assert.Equal(7, Read<int>(silo, "\"7\""));
        Assert.Equal(1.50m, Read<decimal>(silo, "\"1.50\""));
        Assert.Equal(float.NegativeInfinity, Read<float>(silo, "\"-Infinity\""));
        Assert.Equal(ulong.MaxValue, Read<ulong>(silo, "18446744073709551615"));
        Assert.Equal(1, Read<Dictionary<long, byte>>(silo, """{"$id":"300","-5":1}""")![-5]);
        Assert.Equal(19.99m, silo.Copy(new Fee(1) { Amount = 19.99m }).Amount);
        Assert.True(Read<bool>(silo, "1"));
        Assert.Equal(float.MaxValue, silo.Copy(new Box<float> { Value = float.MaxValue }).Value);
        Assert.Equal(1.5m, silo.Copy(new Box<Dictionary<string, decimal>> { Value = new() { ["a"] = 1.5m } }).Value!["a"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_converter_alone_decides_what_fits(bool hasOwnResolver) =>
        Assert.Equal(1999, Read<long>(NewSilo(hasOwnResolver, new Cents()), "19.99"));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_parameter_does_not_count_if_its_object_is_filled_or_skipped(bool hasOwnResolver)
    {
        JsonSilo silo = NewSilo(hasOwnResolver);
        Assert.Equal(19.99m, Read<Till>(silo, """{"Cash":{"Amount":19.99},"Half":{"Amount":9.995}}""")!.Cash.Amount);
        Assert.Equal(19.99m, Read<Safe>(silo, """{"Spare":{"Amount":19.99},"Preview":{"Cash":{"Amount":19.99}}}""")!.Spare.Amount);
        Assert.Equal("""{"Amount":0.5}""", Read<Shop>(silo, """{"Half":{"Amount":0.5}}""")!.Rest["Half"].ToString(Formatting.None));
        if (hasOwnResolver) Assert.Equal(19.99m, silo.Copy(new Till { Cash = { Amount = 19.99m } }).Cash.Amount);
    }

    [Fact]
    public void Numbers_are_checked_if_the_settings_ignore_type_names()
    {
        var silo = new JsonSilo(cluster.Silo, settings => settings.TypeNameHandling = TypeNameHandling.None);
        Assert.Throws<LossyNumberException>(() => Read<Box<long>>(silo, """{"$type":"Gone","Value":19.99}"""));
        string stored = silo.Write(new Parcel { Content = new Box<long> { Value = 777 } });
        Assert.Throws<LossyNumberException>(() => silo.Read<Parcel>(stored.Replace("777", "19.99")));
    }

    [Fact]
    public void Of_members_that_share_a_dictionary_some_can_be_widened()
    {
        const string Stored = """{"Today":{"$id":"2","a":7},"Total":{"$ref":"2"},"Best":{"$ref":"2"}}""";
        Scores read = NewSilo(hasOwnResolver: false).Read<Scores>(Stored);
        Assert.Equal((7, 7L), (read.Today["a"], read.Total["a"]));
        Assert.Same(read.Total, read.Best);
        Assert.ThrowsAny<JsonSerializationException>(() => NewSilo(hasOwnResolver: true).Read<Scores>(Stored));
    }

    [Fact]
    public void Members_that_share_a_dictionary_can_change_their_type_in_a_class_that_JsonNet_reads()
    {
        JsonSilo silo = NewSilo(hasOwnResolver: false);
        Tallies read = silo.Read<Tallies>("""{"Today":{"$id":"2","a":7},"Total":{"$ref":"2"},"Best":{"$ref":"2"}}""");
        Assert.Equal((7, 7L), (read.Today!["a"], read.Total!["a"]));
        Assert.Same(read.Total, read.Best);

        Assert.Equal(7, silo.Read<Tallies>("""{"Total":{"$id":"2","a":7},"Today":{"$ref":"2"}}""").Today!["a"]);
        Assert.ThrowsAny<JsonException>(
            () => silo.Read<Tallies>("""{"Total":{"$id":"2","a":3000000000},"Today":{"$ref":"2"}}"""));
    }

    [Fact]
    public void An_error_handler_decides_about_a_number_that_does_not_fit()
    {
        var silo = new JsonSilo(cluster.Silo, settings => settings.Error = (_, error) => error.ErrorContext.Handled = true);
        Box<long> read = silo.Read<Box<long>>("""{"Value":19.99,"Number":3}""");
        Assert.Equal((0, 3), (read.Value, read.Number));
        Assert.Equal([5], Read<Dictionary<int, int>>(silo, """{"3000000000":1,"5":1}""")!.Keys);
        Account account = Read<Account>(silo, """{"Opening":{"Amount":0.5},"Current":{"Amount":19.99}}""")!;
        Assert.Equal(0.5m, account.Opening.Amount);
        Assert.Same(account.Opening, account.Current);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_error_handler_of_a_class_decides_only_within_its_objects(bool hasOwnResolver)
    {
        JsonSilo silo = NewSilo(hasOwnResolver);
        Lenient read = Read<Lenient>(silo, """{"Amount":19.99}""")!;
        Assert.Equal((0, 1), (read.Amount, read.Errors));
        Assert.IsType<LossyNumberException>(
            Record.Exception(() => silo.Read<Box<Lenient>>("""{"Value":{},"Number":0.5}"""))?.GetBaseException());
    }

    private static T? Read<T>(JsonSilo silo, string value) => silo.Read<Box<T>>($$"""{"Value":{{value}}}""").Value;

    private JsonSilo NewSilo(bool hasOwnResolver, params JsonConverter[] converters) => new(cluster.Silo, settings =>
    {
        settings.ContractResolver = hasOwnResolver ? new OwnResolver() : null;
        settings.Converters = [.. settings.Converters, .. converters];
    });

    public sealed class Price(long amount)
    {
        public long Whole { get; } = amount;
    }

    public sealed class Prices(List<long> amounts)
    {
        public List<double> Amounts { get; } = [.. amounts];
    }

    public sealed class Counts(List<double> amounts)
    {
        public List<long> Amounts { get; set; } = [.. amounts.Select(amount => (long)amount)];
    }

    public sealed class Cash(long amount)
    {
        public decimal Amount { get; set; } = amount;
    }

    public sealed class Order(Price price)
    {
        public Fee Price { get; } = new(0) { Amount = price.Whole };
    }

    public sealed record Cart(List<Box<long>> Lines)
    {
        public Box<long> First => Lines[0];
    }

    /// <summary>A read fills the objects that the constructor has made.</summary>
    public sealed class Till
    {
        private readonly Counts _byDay = new([]);

        public Cash Cash { get; } = new(1);

        public Cash? Spare { get; private set; }

        public Cash Half => new(0) { Amount = Cash.Amount / 2 };

        public Counts Counts => _byDay;

        public object Any { get; } = new Box<long>();
    }

    /// <summary>No field has its getter's name, and two objects are made on first use.</summary>
    public sealed class Safe
    {
        private readonly Drawer _top = Drawer.ForCounts();
        private readonly Lazy<Tag> _tag = new(() => new(1));
        private readonly Box<long> _box = new();
        private readonly Cash _reserve = new(1);
        private Cash? _content;

        public Cash Cash => _content ??= new(1);

        public Tag Price => _tag.Value;

        public Drawer Drawer => _top;

        public object Any => _box;

        public Cash Spare => _reserve;

        public Till Preview => new() { Cash = { Amount = Spare.Amount } };
    }

    public sealed class Shelf
    {
        private readonly Dictionary<string, Box<long>> _boxes = new() { ["top"] = new() };

        public object Any => _boxes["top"];
    }

    /// <summary>Only the first member gets the initial object.</summary>
    public sealed class Account
    {
        public Account() => Opening = Current = new(1);

        public Cash Opening { get; private set; }

        public Cash Current { get; private set; }
    }

    public sealed class Tag(long amount)
    {
        public double Amount { get; set; } = amount;
    }

    public sealed class Drawer
    {
        public Cash? Cash { get; private set; } = new(1);

        public Counts? Counts { get; private set; }

        public static Drawer ForCounts() => new() { Cash = null, Counts = new([]) };
    }

    public sealed record Scores(Dictionary<string, int> Today, Dictionary<string, long> Total, Dictionary<string, long> Best);

    /// <summary>The attribute leaves this class to Json.NET.</summary>
    [JsonObject(ItemReferenceLoopHandling = ReferenceLoopHandling.Error)]
    public sealed class Tallies
    {
        public Dictionary<string, int>? Today { get; set; }

        public Dictionary<string, long>? Total { get; set; }

        public Dictionary<string, long>? Best { get; set; }
    }

    public sealed class Parcel
    {
        [JsonProperty(TypeNameHandling = TypeNameHandling.Auto)]
        public object? Content { get; set; }

        [JsonProperty(TypeNameHandling = TypeNameHandling.None)]
        public Box<long>? Plain { get; set; }
    }

    public sealed class Shop
    {
        [JsonExtensionData]
        public Dictionary<string, JToken> Rest { get; } = [];

        public Safe Safe { get; } = new();

        public Cash Half => new(0) { Amount = Safe.Spare.Amount / 2 };
    }

    /// <summary>Accepts only its first error.</summary>
    public sealed class Lenient
    {
        public long Amount { get; set; }

        public int Errors { get; set; }

        [OnError]
        internal void Accept(StreamingContext stream, ErrorContext error) => (Errors, error.Handled) = (Errors + 1, Errors == 0);
    }

    /// <summary>A read uses the private constructor, so the parameter's type does not count.</summary>
    public sealed class Fee(int amount)
    {
        private Fee() : this(0)
        {
        }

        public decimal Amount { get; set; } = amount;
    }

    private sealed class OwnResolver : DefaultContractResolver;

    private sealed class Cents : JsonConverter<long>
    {
        public override void WriteJson(JsonWriter writer, long value, JsonSerializer serializer) => writer.WriteValue(value / 100m);

        public override long ReadJson(JsonReader reader, Type objectType, long existingValue, bool hasExistingValue, JsonSerializer serializer) =>
            (long)Math.Round((double)reader.Value! * 100);
    }
}
