using System.Collections.ObjectModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orleans.Raft.KeyValue.Tests.Api;

// These classes are written as applications write them.
#pragma warning disable CA1051, CA1708, CA1710, CA1711, CA1822, CA1852, IDE0032, IDE0044, IDE0290, IDE1006

/// <summary>Classes that applications store as JSON.</summary>
internal static class JsonShapes
{
    public class Box<T> { public T? Content { get; set; } }

    public class Field<T> { public T? Content; public bool IsEmpty => Content is null; }

    public class ReadonlyField<T>
    {
        public readonly T? Content;

        public ReadonlyField() { }

        public ReadonlyField(T c) => Content = c;
    }

    public class PrivateSetter<T>
    {
        public T? Content { get; private set; }

        public PrivateSetter<T> With(T content) { Content = content; return this; }
    }

    public class Inherited<T> : PrivateSetter<T>;

    public class GetterOnly<T>
    {
        public GetterOnly(T other, int unused) => Content = other;

        private GetterOnly() { }

        public T? Content { get; }
    }

    public class BehindGetter<T>
    {
        private T? _kept;

        public T? Content { get { return _kept; } }

        public BehindGetter<T> With(T content) { _kept = content; return this; }
    }

    public class WrittenSetter<T>
    {
        private T? _content;

        public T? Content { get => _content; set => _content = value; }
    }

    public record Positional<T>(T Content);

    public readonly struct Frozen<T>(T content) { public T Content { get; } = content; }

    public class Basket { public List<string> Items { get; } = ["first"]; }

    public class SharedDefaults
    {
        public static readonly List<string> Defaults = ["default"];

        public List<string> Items { get; } = Defaults;
    }

    public class Order
    {
        private readonly List<int> _lines = [1];
        private readonly HashSet<string> _labels = [];
        private readonly int[] _slots = new int[2];

        public IReadOnlyList<int> Lines => _lines.AsReadOnly();

        public IEnumerable<string> Tags => _labels;

        public IReadOnlyList<int> Places => _slots;

        public int Total => _lines.Sum();

        public Order Add(int line) { _lines.Add(line); _labels.Add($"{line}"); _slots[1] = line; return this; }
    }

    public class Ledger
    {
        private readonly List<int> _entries = [1];
        private List<int> _drafts = [];
        private List<int>? _notes;
        private int[]? _sorted;

        public ReadOnlyCollection<int> Entries => _entries.AsReadOnly();

        public IEnumerable<int> Drafts => _drafts.AsReadOnly();

        public IList<int> Notes => _notes ??= [];

        public IReadOnlyList<int> Sorted => _sorted ??= [.. _entries.Order()];

        public Ledger Add(int entry) { _entries.Add(entry); _drafts = [entry]; Notes.Add(entry); return this; }
    }

    public class Aliased
    {
        private readonly List<int> _all = [1];

        public Aliased() => Items = _all;

        public IReadOnlyList<int> Items { get; }

        public Aliased Add(int item) { _all.Add(item); return this; }
    }

    public class Viewed
    {
        private readonly List<int> _all = [];

        public Viewed() => Items = _all.AsReadOnly();

        public IReadOnlyList<int> Items { get; }

        public Viewed Add(int item) { _all.Add(item); return this; }
    }

    public class Observed
    {
        public Observed() => Items.CollectionChanged += (_, _) => Changes++;

        public int Changes { get; set; }

        public ObservableCollection<int> Items { get; } = [];
    }

    public class Computed
    {
        private static int s_calls;
        private string? _cached;

        public string Name { get; set; } = "";

        public string Upper => _cached ??= Name.ToUpperInvariant();

        public int Calls => Interlocked.Increment(ref s_calls);

        public object Anything => new Dog();

        public Animal Pet => new Dog();

        public string Half => "\ud83d";

        public object Gate { get; } = new();

        public IComparer<string> Order { get; } = StringComparer.Ordinal;
    }

    public class Cents
    {
        private long _cents;

        public decimal Euros => _cents / 100m;

        public Cents Add(long c) { _cents += c; return this; }
    }

    /// <summary>Its getters have more code than they need, as they do under a tool that measures coverage.</summary>
    public class Measured
    {
        private static int s_hits;
        private List<string> _kept = [];
        private int _first, _second;

        public List<string> Lines => Hit(_kept);

        public int Count => Hit(_second);

        public int Other => Hit(_first);

        public int Sum => _first + _second;

        public Measured Add(string line) { _kept.Add(line); (_first, _second) = (3, 4); return this; }

        private static T Hit<T>(T value) { Interlocked.Increment(ref s_hits); return value; }
    }

    public class Invoice
    {
        private readonly Func<decimal, decimal> _tax = net => net * 1.2m;
        private readonly int[] _digits = [2];

        public decimal Net { get; set; }

        public decimal Gross => Math.Round(_tax(Net), _digits[0]);
    }

    public class Digested
    {
        private string _secret = "";

        public byte[] Digest => System.Text.Encoding.UTF8.GetBytes(_secret);

        public Digested With(string secret) { _secret = secret; return this; }
    }

    public class Owned(Owner owner) : Collection<int> { public Owner Owner { get; } = owner; }

    public class Owner
    {
        public Owner() => Lines = new(this);

        public Owned Lines { get; }
    }

    public class Letter
    {
        private readonly string? _text;

        public Letter() { }

        public Letter(string text) => _text = text;

        public ReadOnlyMemory<byte> Body { get; set; }

        public string? Text => _text ?? (Body.IsEmpty ? null : System.Text.Encoding.UTF8.GetString(Body.Span));
    }

    public class Payable
    {
        private bool _isPaid;

        [JsonConverter(typeof(JsonStringEnumConverter))]
        public DayOfWeek Day => _isPaid ? DayOfWeek.Friday : DayOfWeek.Monday;

        public Payable Pay() { _isPaid = true; return this; }
    }

    public class Extensible { [JsonExtensionData] public Dictionary<string, JsonElement>? Rest { get; set; } }

    public class Hashed(string password) { public string Password { get; } = $"#{password}"; }

    public class Counting
    {
        public int Edits { get; set; }

        public string? Text { get; set { field = value; Edits++; } }
    }

    public class Unbound(int seed) { public int Value { get; } = seed; }

    public class Opaque(int value) { public override string ToString() => $"{value}"; }

    public class Grid
    {
        private readonly int[] _cells = new int[4];

        public int Size { get; set; }

        public int this[int i] => _cells[i];
    }

    public class Omitted
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public int Retries { get; set; } = 3;
    }

    public class Populated
    {
        [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
        public List<int> Items { get; } = [1];
    }

    public class Annotated
    {
        [JsonIgnore] public object Service { get; set; } = new Dog();

        [JsonPropertyName("n")] public int Number { get; private set; } = 1;

        [JsonConverter(typeof(AnyAnimal))] public Animal? Pet { get; set; }

        [JsonExtensionData] public Dictionary<string, JsonElement> Rest { get; } = [];
    }

    public class AnyAnimal : JsonConverter<Animal>
    {
        public override Animal? Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            JsonSerializer.Deserialize<Dog>(ref reader, options);

        public override void Write(Utf8JsonWriter writer, Animal value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize<object>(writer, value, options);
    }

    public class Animal { public string? Name { get; set; } }

    public class Dog : Animal { public int Tricks { get; set; } }

    public class Renamed : Animal { public new string? Name { get; set; } }

    [JsonDerivedType(typeof(Circle), "circle"), JsonDerivedType(typeof(Square))]
    public abstract record Shape;

    public record Circle(int Radius) : Shape;

    public record Square(int Side) : Shape;

    public record Line(int Length) : Shape;

    public class Page : List<int> { public int Total { get; set; } }

    public class Numbers : List<int> { public int Sum => this.Sum(); }

    public class Seeded : List<int> { public Seeded() => Add(1); }

    public class Headers() : Dictionary<string, int>(StringComparer.OrdinalIgnoreCase);

    public class Names
    {
        public Dictionary<string, int> Fixed { get; } = new(StringComparer.OrdinalIgnoreCase) { ["first"] = 1 };

        public IDictionary<string, int> Settable { get; set; } =
            new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase);

        public SortedSet<int> Falling { get; } = new(Comparer<int>.Create((a, b) => b - a));
    }

    public class Twins
    {
        public int count;

        public int Count { get;

        private set; } = 1;

        public List<int> Items { get; } = [];
    }

    public class Notifying { public Action? Changed = () => { }; public int Id { get; set; } }

    public class Required { public required int Added; public int Id { get; set; } }
}
