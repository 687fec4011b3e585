using System.Runtime.Serialization;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Providers.Tests.Shapes;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A value is kept exactly, or its write is refused with the member's name.</summary>
[Collection(nameof(SharedCluster))]
public sealed class TwoOutcomeTests(SharedCluster cluster)
{
    public enum Mode
    {
        Codecs,
        OwnSettings,
        OwnResolver,
    }

    public static TheoryData<Mode> Modes => [.. Enum.GetValues<Mode>()];

    [Fact]
    public void A_state_that_is_a_collection_or_a_scalar_is_kept()
    {
        List<object> ring = [1];
        ring.Add(ring);
        AssertKept<List<object>>([1.5m, 2, new ReadOnlyMemory<byte>([1, 2])]);
        AssertKept(new Dictionary<string, object> { ["count"] = 3, ["amount"] = 12345678901234567.89m });
        AssertKept(new HashSet<string>(StringComparer.OrdinalIgnoreCase) { "Ann" });
        AssertKept(new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 });
        AssertKept(new ReadOnlyMemory<byte>([1]));
        AssertKept<object>(1.5m);
        AssertKept<object[]>([Color.Red, DayOfWeek.Monday, Wide.High]);
        AssertKept(ring);
    }

    [Fact]
    public void Half_a_surrogate_pair_is_kept_in_a_value_and_refused_in_a_key()
    {
        string cut = "a😀"[..2];
        AssertKept(new Twins<List<string>>([cut], [$"\"{cut}"]));
        AssertKept(new Box<object> { Value = cut });
        AssertKept(cut);
        AssertRefused(new Box<Dictionary<string, int>> { Value = new() { [cut] = 1 } }, "Box.*Value");
    }

    [Fact]
    public void A_key_whose_type_Orleans_loses_is_refused() =>
        AssertRefused(new Box<Dictionary<object, int>> { Value = new() { [Color.Red] = 1 } }, "Box.*Value");

    [Theory, MemberData(nameof(Modes))]
    public void A_value_that_is_all_private_is_refused(Mode mode)
    {
        AssertRefused(new Plain<Number> { Value = new(42) }, "Number.*number.* in .*Plain.*Value", mode);
        AssertRefused(new Plain<Counter> { Value = new Counter().Add() }, "Counter._cents", mode);
    }

    [Theory, MemberData(nameof(Modes))]
    public void A_cache_or_a_lock_does_not_fail_a_write(Mode mode)
    {
        var state = new Cached { Items = [1, 2] };
        Assert.True(state.Has(1));
        Assert.Equal(3, NewSilo(mode).Copy(state).Sum);
        Assert.Equal([1], NewSilo(mode).Copy(new Plain<Bag> { Value = [1] }).Value!);
    }

    [Theory, MemberData(nameof(Modes))]
    public void Numbers_keep_their_scale_and_sign_without_a_binary_copy(Mode mode)
    {
        JsonSilo silo = NewSilo(mode);
        foreach (decimal number in (decimal[])[0m, 0.00m, 5m, 5.0m])
        {
            Assert.Equal($"{number}", $"{silo.Copy(new Plain<decimal> { Value = number }).Value}");
            Assert.Equal($"{number}", $"{silo.Copy(new Demanding<decimal?> { Value = number }).Value}");
        }
        Assert.True(double.IsNegative(silo.Copy(new Demanding<double> { Value = -0.0 }).Value));
    }

    [Theory, MemberData(nameof(Modes))]
    public void What_Json_NET_loses_is_kept_if_Orleans_can_serialize_it_and_else_refused(Mode mode)
    {
        List<int> shared = [1];
        AssertKept(new Box<object> { Value = 3 }, mode);
        AssertKept(new Twins<List<int>>(shared, shared), mode);
        AssertKept(new Box<ReadOnlyMemory<byte>> { Value = new byte[] { 1 } }, mode);
        AssertRefused(new Demanding<object> { Value = 3 }, "Demanding.*Value", mode);
    }

    [Theory, MemberData(nameof(Modes))]
    public void A_member_that_a_callback_changes_is_not_lost(Mode mode)
    {
        Counted read = NewSilo(mode).Copy(new Counted { Loads = 4, Value = 3L });
        Assert.Equal((5, (object?)3L), (read.Loads, read.Value));
        AssertRefused(new Counted { Value = 3 }, "Counted.Value", mode);
    }

    [Theory, MemberData(nameof(Modes))]
    public void A_getter_that_uses_the_clock_does_not_make_a_private_field_count(Mode mode) =>
        Assert.Equal("a", NewSilo(mode).Copy(new Aging { Name = "a" }.Touch()).Name);

    [Theory, InlineData(Mode.OwnSettings), InlineData(Mode.OwnResolver)]
    public void Exact_values_are_still_read_after_the_settings_have_changed(Mode mode)
    {
        List<int> shared = [1];
        string zero = NewSilo().Write(new Box<decimal> { Value = 0.00m });
        Assert.Equal("0.00", $"{NewSilo(mode).Read<Box<decimal>>(zero).Value}");
        AssertRead(new Box<object> { Value = 1.5m });
        AssertRead(new Twins<List<int>>(shared, shared));
        AssertRead(new Box<HashSet<string>> { Value = new(StringComparer.OrdinalIgnoreCase) { "Ann" } });
        AssertRead(new Box<Dictionary<Cell, int>> { Value = new() { [new(1, 2)] = 3 } });
        AssertRead(new Box<Unreadable> { Value = new(null) });
        AssertRead<List<object>>([1.5m, 2, new Cell(1, 2)]);
        AssertRead(new Dictionary<string, object> { ["count"] = 3 });
        AssertRead(new HashSet<string>(StringComparer.OrdinalIgnoreCase) { "Ann" });
        AssertRead<object>(1.5m);

        void AssertRead<T>(T state) =>
            Assert.Equal(Description.Of(state), Description.Of(NewSilo(mode).Read<T>(NewSilo().Write(state))));
    }

    [Fact]
    public void Settings_that_convert_values_are_obeyed()
    {
        var silo = new JsonSilo(cluster.Silo, settings =>
        {
            (settings.DateTimeZoneHandling, settings.PreserveReferencesHandling) = (DateTimeZoneHandling.Utc, default);
            settings.Converters.Add(new StringEnumConverter());
        });
        var part = new Plain<DateTime> { Value = new(2020, 1, 2) };
        Assert.Equal(DateTimeKind.Utc, silo.Copy<Plain<DateTime>[]>([part, part])[1].Value.Kind);
        Assert.Equal(Color.Red, silo.Copy(new Plain<Color> { Value = Color.Red }).Value);
    }

    [Fact]
    public void A_comparer_that_Orleans_cannot_serialize_is_refused_unless_the_class_brings_it_back()
    {
        AssertRefused(new Box<HashSet<int>> { Value = new(new LastDigit()) { 1, 2 } }, "Box.*Value");
        Assert.False(NewSilo().Copy(new Digits([1, 2])).Seen.Add(12));
    }

    [Fact]
    public void A_member_of_a_collection_is_kept_or_refused()
    {
        Assert.Equal("north", NewSilo().Copy(new MarkedStock { Warehouse = "north" }).Warehouse);
        AssertRefused(new Stock { Warehouse = "north" }, "Stock.Warehouse");
        Assert.Equal(1, NewSilo().Copy(new Stock { ["a"] = 1 })["a"]);
    }

    [Fact]
    public void A_getter_over_a_private_list_keeps_exact_values() =>
        Assert.Equal([1.5m], NewSilo().Copy(new Noted { Notes = { 1.5m } }).Notes);

    [Theory, MemberData(nameof(Modes))]
    public void An_ignored_member_with_an_id_is_logged_once_and_reaches_no_binary_copy(Mode mode)
    {
        JsonSilo silo = NewSilo(mode);
        Assert.Null(silo.Copy(silo.Copy(new Login { Password = "hunter2" })).Password);
        Assert.Contains("Login.Password' has an id", Assert.Single(silo.Warnings));
        var state = new Dictionary<string, object> { ["a"] = 1, ["b"] = new Login { Password = "hunter2" } };
        if (mode == Mode.Codecs) Assert.Contains("\"$value\":\"\"", silo.Write(state));
        else AssertRefused(new Box<object> { Value = state }, "Box.*Value", mode);
    }

    [Theory, InlineData(Mode.Codecs), InlineData(Mode.OwnSettings)]
    public void An_id_counts_as_a_data_member(Mode mode)
    {
        Contract read = NewSilo(mode).Copy(new Contract { Name = "a", Unmarked = 1 }.With(2));
        Assert.Equal(("a", 2, 0), (read.Name, read.Hidden, read.Unmarked));
    }

    [Theory, MemberData(nameof(Modes))]
    public void A_setter_that_uses_the_clock_moves_no_deadline(Mode mode)
    {
        var state = new Lease { Until = 1000, Renewal = new() { Value = 2000 } };
        Lease read = NewSilo(mode).Copy(NewSilo(mode).Copy(state));
        Assert.Equal((1000, 2000), (read.Until, read.Renewal.Value));
        Assert.Equal(1000, NewSilo(mode).Copy(new PlainLease { Until = 1000 }).Until);
    }

    /// <summary>The write's own check cannot see this loss, because it runs on the same day.</summary>
    [Theory, MemberData(nameof(Modes))]
    public void A_setter_that_uses_the_date_moves_no_deadline_on_a_later_day(Mode mode)
    {
        JsonSilo silo = NewSilo(mode);
        foreach (int left in (int[])[0, 30])
        {
            int until = Offer.Today + left;
            string stored = silo.Write(new Offer("a") { Until = until });
            Offer.Today++;
            Assert.Equal(until, silo.Read<Offer>(stored).Until);
        }
    }

    [Theory, MemberData(nameof(Modes))]
    public void A_private_field_that_a_getter_shows_with_the_clock_is_refused(Mode mode) =>
        AssertRefused(new Started().Start(), "Started._since", mode);

    [Theory, MemberData(nameof(Modes))]
    public void A_getter_that_is_only_shown_never_fails_a_write(Mode mode)
    {
        var cell = new Cell(1, 2);
        Scores[] read = NewSilo(mode).Copy<Scores[]>([new() { Cell = cell }, new() { Points = [2], Cell = cell }]);
        Assert.Equal((0, 2, cell), (read[0].Points.Count, read[1].Average, read[1].Cell));
        Assert.Contains("\"Average\"", NewSilo(mode).Write(read[1]));
    }

    [Theory, MemberData(nameof(Modes))]
    public void A_constructor_does_not_change_a_value_that_only_a_getter_stores(Mode mode)
    {
        Assert.Equal(6, NewSilo(mode).Copy(new Doubled(3)).Number);
        AssertRefused(new Padded([1]), "Padded._items", mode);
    }

    [Fact]
    public void A_getter_that_makes_objects_without_end_is_left_out() =>
        Assert.Equal(3, NewSilo().Copy(new Endless(3)).Number);

    [Fact]
    public void A_stored_member_whose_getter_throws_is_named() => AssertRefused(new Broken(), "Broken.Value");

    private JsonSilo NewSilo(Mode mode = Mode.Codecs) => new(cluster.Silo, settings =>
    {
        if (mode == Mode.OwnSettings) settings.Formatting = Formatting.Indented;
        if (mode == Mode.OwnResolver) settings.ContractResolver = new OwnResolver();
    });

    private void AssertKept<T>(T state, Mode mode = Mode.Codecs)
    {
        JsonSilo silo = NewSilo(mode);
        Assert.Equal(Description.Of(state), Description.Of(silo.Copy(state)));
        Assert.Empty(silo.Warnings);
    }

    private void AssertRefused<T>(T state, string member, Mode mode = Mode.Codecs) =>
        Assert.Matches($"{member}.*nothing was written",
            Assert.Throws<ArgumentException>(() => NewSilo(mode).Write(state)).Message);

    private sealed class OwnResolver : DefaultContractResolver;

    public sealed class Plain<T>
    {
        public T? Value { get; set; }
    }

    public sealed class Demanding<T>
    {
        [JsonProperty(Required = Required.Always)] public string Name { get; set; } = "a";

        public T? Value { get; set; }
    }

    public sealed class Counted
    {
        [JsonProperty(Required = Required.Always)] public int Loads { get; set; } = 1;

        public object? Value { get; set; }

        [OnDeserialized]
        internal void Count(StreamingContext context) => Loads++;
    }

    public sealed class Aging
    {
        private long _touched;

        [JsonProperty(Required = Required.Always)] public string Name { get; set; } = "";

        public long Age => Clock.Now - Name.Length;

        public Aging Touch()
        {
            _touched++;
            return this;
        }
    }

    public sealed class Started
    {
        private long _since;

        public string Name { get; set; } = "a";

        public long Age => AgeAt(Clock.Now);

        public Started Start()
        {
            _since = Clock.Now;
            return this;
        }

        private long AgeAt(long now) => now - _since;
    }

    public sealed class Offer(string name)
    {
        public static int Today { get; set; } = 100;

        [JsonProperty(Required = Required.Always)] public string Name => name;

        public int Until { get; set; }

        public int DaysLeft { get => Until - Today; set => Until = Today + value; }
    }

    public readonly struct Number(int number)
    {
        public override string ToString() => $"C{number}";
    }

    public sealed class Counter
    {
        private int _cents;

        public string? Name { get; set; }

        public decimal Euros => _cents / 100m;

        public Counter Add()
        {
            _cents++;
            return this;
        }
    }

    public sealed class Cached
    {
        private readonly Lock _lock = new();
        private HashSet<int>? _lookup;
        private int? _sum;

        public List<int> Items { get; set; } = [];

        public int Sum => _sum ??= Items.Sum();

        public bool Has(int item)
        {
            lock (_lock) return (_lookup ??= [.. Items]).Contains(item);
        }
    }

    public sealed class Bag : System.Collections.ObjectModel.Collection<int>
    {
        private static int s_changes;
        private int _version;

        protected override void InsertItem(int index, int item)
        {
            _version += Interlocked.Increment(ref s_changes);
            base.InsertItem(index, item);
        }
    }

    public sealed class LastDigit : IEqualityComparer<int>
    {
        public bool Equals(int x, int y) => x % 10 == y % 10;

        public int GetHashCode(int obj) => obj % 10;
    }

    public sealed class Digits(IEnumerable<int> seen)
    {
        public HashSet<int> Seen { get; } = new(seen, new LastDigit());
    }

    public sealed class Stock : Dictionary<string, int>
    {
        public string? Warehouse { get; set; }
    }

    [GenerateSerializer]
    public sealed class MarkedStock : Dictionary<string, int>
    {
        [Id(0)] public string? Warehouse { get; set; }
    }

    [GenerateSerializer]
    public sealed class Noted
    {
        [NonSerialized] private readonly List<object> _notes = [];

        public List<object> Notes => _notes;
    }

    [GenerateSerializer]
    public sealed class Login
    {
        [Id(0), JsonIgnore] public string? Password { get; set; }
    }

    [GenerateSerializer, DataContract]
    public sealed class Contract
    {
        [Id(1)] private int _hidden;

        [Id(0)] public string? Name { get; set; }

        [field: NonSerialized] public int Unmarked { get; set; }

        public int Hidden => _hidden;

        public Contract With(int hidden)
        {
            _hidden = hidden;
            return this;
        }
    }

    public static class Clock
    {
        private static long s_now;

        public static long Now => Interlocked.Increment(ref s_now);
    }

    [GenerateSerializer]
    public sealed class Lease
    {
        public long Remaining { get => Until - Clock.Now; set => Until = Clock.Now + value; }

        [Id(0)] public long Until { get; set; }

        [Id(1)] public Box<long> Renewal { get; set; } = new();

        public long RenewIn { get => Renewal.Value - Clock.Now; set => Renewal.Value = Clock.Now + value; }
    }

    public sealed class PlainLease
    {
        public long Until { get; set; }

        public long Remaining { get => Until - Clock.Now; set => Until = Clock.Now + value; }
    }

    [GenerateSerializer]
    public sealed class Scores
    {
        public IEnumerable<object> Summary =>
            Enumerable.Range(0, 2).Select(i => i == 0 ? (object)new Cell(0, 0) : Points[0]);

        [Id(0)] public List<int> Points { get; set; } = [];

        [Id(1)] public Cell? Cell { get; set; }

        public double Average => Points.Average();

        public List<int> Best => [Points.Max()];
    }

    [GenerateSerializer]
    public sealed record Endless(int Number)
    {
        public Endless Next => new(Number + 1);

        public Endless Previous => new(Number - 1);
    }

    [GenerateSerializer]
    public sealed class Doubled(int number)
    {
        [Id(0), JsonIgnore] private readonly int _number = 2 * number;

        public int Number => _number;
    }

    [GenerateSerializer]
    public sealed class Padded(IEnumerable<int> items)
    {
        [NonSerialized] private readonly List<int> _items = [.. items, 0];

        public IEnumerable<int> Items => _items;
    }

    [GenerateSerializer]
    public sealed class Broken
    {
        [Id(0)] public string Value { get => field ?? throw new InvalidOperationException(); set; }
    }
}
