namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>An older build writes the states of a newer one, which has added fields that Json.NET ignores. Unlike in
/// <see cref="UnknownMemberTests"/>, the classes have the same names, so the builds share their rows and shapes.
/// </summary>
[Collection(nameof(SharedCluster))]
public sealed class IgnoredFieldTests(SharedCluster cluster)
{
    private readonly string _name = $"Ignored{Guid.NewGuid():N}";

    [Fact]
    public async Task A_property_that_is_all_that_stores_an_ignored_field_is_kept()
    {
        const string Source = """
            [Immutable, GenerateSerializer] public sealed class State
            {
                [Id(0)] public int Visits { get; set; }
                ADDED
            }
            """;
        Release older = Build(Source.Replace("ADDED", "")), newer = Build(Source.Replace("ADDED", """
            [JsonIgnore] private int _debt;
            public int Debt { get => _debt; set => _debt = value; }
            [JsonIgnore] public TimeSpan Age { get; set; }
            public long AgeTicks { get => Age.Ticks; set => Age = new(value); }
            [JsonIgnore] private readonly List<int> _items = [];
            public List<int> Items => _items;
            [JsonIgnore] private List<int> _cached;
            public List<int> Cached => _cached ??= [Visits];
            """));
        dynamic state = Activator.CreateInstance(newer.ResolveType("State"))!;
        (state.Debt, state.AgeTicks) = (5, 6L);
        state.Items.Add(7);

        dynamic read = await ChangeAsync(newer, older, (object)state, old => old.Visits = 8);

        Assert.Equal((int[])[5, 6, 7, 8], (int[])[read.Debt, (int)read.AgeTicks, read.Items[0], read.Cached[0]]);
    }

    [Fact]
    public async Task A_member_that_only_a_binary_copy_has_is_kept_or_the_write_is_refused()
    {
        const string Source = """
            [Immutable, GenerateSerializer, JsonObject(ItemReferenceLoopHandling = 0)] public sealed class State
            {
                [Id(0)] public int Visits { get; set; }
                ADDED
            }
            """;
        Release older = Build(Source.Replace("ADDED", "")), newer = Build(Source.Replace("ADDED", """
            [Id(1), JsonIgnore] private List<int> _items = [1];
            public List<int> Items => _items;
            public void Close() => _items = null;
            """));
        Release dropping = Build(
            "[Orleans.Raft.Grains.Interfaces.RemovedMembers(\"Items\")]" + Source.Replace("ADDED", ""));
        dynamic state = Activator.CreateInstance(newer.ResolveType("State"))!;
        state.Close();

        Assert.Null((object?)(await ChangeAsync(newer, older, (object)state, _ => { })).Items);
        var refusal = await Assert.ThrowsAsync<ArgumentException>(
            () => ChangeAsync(newer, older, (object)state, old => old.Visits = 8));
        Assert.Contains("[RemovedMembers]", refusal.Message);
        Assert.Equal(8, (int)(await ChangeAsync(newer, dropping, (object)state, old => old.Visits = 8)).Visits);
    }

    [Theory]
    [InlineData("", "[Id(2), JsonIgnore] private List<int> _items = [1]; public List<int> Items => _items;")]
    [InlineData(": List<int>", "[Id(2)] private List<int> _items = [1]; public List<int> Items => _items;")]
    public async Task A_name_that_was_removed_long_ago_does_not_hide_a_member_of_a_binary_copy(
        string parent, string added)
    {
        string source = $$"""
            [Immutable, GenerateSerializer, Orleans.Raft.Grains.Interfaces.RemovedMembers("Old")]
            {{(parent == "" ? "[JsonObject(ItemReferenceLoopHandling = 0)]" : "")}} public sealed class State {{parent}}
            {
                [Id(0)] public int Visits { get; set; }
                ADDED
            }
            """;
        Release older = Build(source.Replace("ADDED", ""));
        Release newer = Build(source.Replace("ADDED", added + " public void Close() => _items = null;"));
        Release dropping = Build(source.Replace("ADDED", "").Replace("\"Old\"", "\"Items\", \"_items\""));
        dynamic state = Activator.CreateInstance(newer.ResolveType("State"))!;
        state.Close();

        var refusal = await Assert.ThrowsAsync<ArgumentException>(
            () => ChangeAsync(newer, older, (object)state, old => old.Visits = 8));
        Assert.Contains("[RemovedMembers]", refusal.Message);
        Assert.Equal(8, (int)(await ChangeAsync(newer, dropping, (object)state, old => old.Visits = 8)).Visits);
    }

    /// <summary>The older build reads the newer one's state, changes and writes it. The newer one reads it again.
    /// </summary>
    internal static async Task<dynamic> ChangeAsync(Release newer, Release older, object state, Action<dynamic> change)
    {
        var holder = new object();
        BinaryData stored = newer.Silo.Json.Serialize(state);
        await newer.Silo.Json.Codecs.Names.SaveAsync(default);
        object old = (await older.Silo.Json.DeserializeAsync<object>(stored, default, holder))!;
        change(old);
        return (await newer.Silo.Json.DeserializeAsync<object>(older.Silo.Json.SerializeFor(holder, old), default))!;
    }

    private Release Build(string source) => new(_name, [source], cluster.Silo);
}
