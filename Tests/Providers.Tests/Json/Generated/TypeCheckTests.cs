using System.Reflection;
using System.Text.RegularExpressions;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.States;

namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>Builds of one application start one after the other.</summary>
[Collection(nameof(SharedCluster))]
[Trait(Tier.Name, Tier.All)]
public sealed class TypeCheckTests(SharedCluster cluster)
{
    private const string Limit = "[Id(1)] public int Limit { get; set; }";
    private const string Bonus = "[Id(1)] public int Bonus { get; set; }";
    private const string Shapes = "[GenerateSerializer] public abstract class Shape; [Id(1)] public Shape It;";

    private readonly string _service = $"Types{Guid.NewGuid():N}";
    private readonly Dictionary<string, Release> _releases = [];
    private StoredFormat _format = StoredFormat.Json;
    private bool _isRewritten = true;

    [Fact]
    public async Task An_enum_may_grow_shrink_and_be_renamed_and_every_such_build_may_come_back()
    {
        string[] builds = [Enum("Open, Paid"), Enum("Open, Paid, Held"), Enum("Open, [RenamedFrom(\"Paid\")] Settled")];
        foreach (string build in builds) Assert.Null(await StartAsync(build));
        // No stored number depends on the name that was given up.
        Assert.Null(await StartAsync(Enum("Open, Settled, Paid = 7")));

        foreach (string build in builds) Assert.Null(await StartAsync(build));
    }

    [Fact]
    public async Task An_inserted_member_is_refused_until_it_is_accepted_and_then_the_old_build_is()
    {
        (string old, string inserted) = (Enum("Open, Paid"), Enum("Draft, Open, Paid"));
        await StartAsync(old);
        string? refusal = await StartAsync(inserted);
        Assert.Contains("Status.Paid: it reads as Open.", refusal);
        Assert.Null(await StartAsync(old));

        string accepted = Regex.Match(refusal!, @"OrleansRaft:AcceptChanges=(\S+)\. ").Groups[1].Value;
        Assert.Null(await StartAsync(inserted, accepted));

        Assert.Null(await StartAsync(inserted));
        Assert.Contains("Status.Draft", await StartAsync(Enum("None, Draft, Open, Paid"), accepted));
        // A silo of the old build that still runs stores its own numbers again.
        StateCodecs running = SiloOf(old, null).Json.Codecs;
        running.Classes.Add(RootOf(old).Type);
        await running.Names.SaveAllAsync(default);
        Assert.Contains("Status.Open", await StartAsync(old, accepted));
    }

    [Fact]
    public async Task An_enum_that_is_stored_by_name_may_get_other_numbers_unless_a_build_has_stored_them()
    {
        Assert.Null(await StartAsync(NamedEnum("Open, Paid")));
        Assert.Null(await StartAsync(NamedEnum("Draft, Open, Paid")));
        Assert.Null(await StartAsync(NamedEnum("None, Draft, Open, Paid")));
        Assert.Null(await StartAsync(Enum("None, Draft, Open, Paid")));

        string inserted = NamedEnum("None, Draft, Held, Open, Paid");
        Assert.Contains("Status.Paid: it reads as Open.", await StartAsync(inserted));
        Assert.Null(await StartAsync(NamedEnum("None, Draft, Open, Paid")));
        Assert.Contains("Status.Paid: it reads as Open.", await StartAsync(inserted));
    }

    [Fact]
    public async Task An_enum_that_has_only_a_row_of_names_counts_as_stored_by_number()
    {
        await cluster.Store.PutAsync(ProviderKeys.Encode(TypeRow.PrefixOf(_service) + "Status"),
            new TypeRow("", IsEnum: true, [("Open", "0"), ("Paid", "1")], []).Encode());

        Assert.Contains("Status.Paid: it reads as Open.", await StartAsync(NamedEnum("Draft, Open, Paid")));
        Assert.Null(await StartAsync(NamedEnum("Open, Paid")));
        Assert.Contains("Status.Paid: it reads as Open.", await StartAsync(NamedEnum("Draft, Open, Paid")));
    }

    [Theory]
    [InlineData("public string It;", "public int It;")]
    [InlineData("public DateTimeOffset It;", "public DateTime It;")]
    [InlineData("public decimal It;", "public int It;")]
    [InlineData("public List<string> It;", "public List<int> It;")]
    public async Task The_build_from_before_an_accepted_change_of_a_type_is_refused(string before, string after)
    {
        await StartAsync(Class(before));
        string? refusal = await StartAsync(Class(after));
        Assert.Contains("stop all silos", refusal);
        Assert.Null(await StartAsync(Class(after), AcceptanceIn(refusal)));

        Assert.Contains("State.It: an accepted change has given it another type", await StartAsync(Class(before)));
        Assert.Null(await StartAsync(Class(after)));
    }

    [Fact]
    public async Task A_setting_that_is_left_in_place_accepts_no_later_type()
    {
        await StartAsync(Class("public decimal It;"));
        string accepted = AcceptanceIn(await StartAsync(Class("public int It;")));
        Assert.Null(await StartAsync(Class("public int It;"), accepted));

        Assert.Contains("State.It: it was stored as", await StartAsync(Class("public byte It;"), accepted));
    }

    [Fact]
    public async Task A_rollback_may_take_a_member_s_nullability_away()
    {
        foreach (string type in (string[])["decimal", "decimal?", "decimal"])
            Assert.Null(await StartAsync(Class($"public {type} It;")));
    }

    [Theory, InlineData("string", "System.DateTime"), InlineData("int", "Gone")]
    public async Task A_type_that_a_member_has_lost_under_0_8_0_refuses_no_unchanged_build(string type, string stale)
    {
        string build = Class($"public {type} It;");
        await StartAsync(build);
        await cluster.Store.DeleteAsync(HistoryKeyOf("State" + TypeLayout.Suffix));
        await cluster.Store.PutAsync(ProviderKeys.Encode(TypeRow.PrefixOf(_service) + "Gone"),
            new TypeRow("", IsEnum: true, [("Open", "0")], []).Encode());
        await cluster.Store.PutAsync(ProviderKeys.Encode(TypeRow.PrefixOf(_service) + "State"),
            new TypeRow("", IsEnum: false, [("It", stale)], []).Encode());

        Assert.Null(await StartAsync(build));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task The_binary_format_refuses_an_inserted_or_a_removed_base_class(bool isInserted)
    {
        _format = StoredFormat.Binary;
        (string before, string after) = isInserted ? (Class(""), Derived("")) : (Derived(""), Class(""));
        await StartAsync(before);

        string? refusal = await StartAsync(after);

        Assert.Contains("State: its base classes have changed", refusal);
        Assert.Null(await StartAsync(after, AcceptanceIn(refusal)));
        Assert.Null(await StartAsync(after));
        Assert.Contains("State: its base classes have changed", await StartAsync(before));
    }

    [Theory]
    [InlineData("Json", "public int Revision;", "State.Version: it is gone, and Revision is new")]
    [InlineData("Json", "[RenamedFrom(\"Version\")] public int Revision;", null)]
    [InlineData("Json", "", null)]
    [InlineData("Text", "", "State.Version: another build has stored it")]
    [InlineData("Text", "public int Version;", null)]
    public async Task The_members_of_a_removed_base_class_count_as_removed(
        string format, string members, string? expected)
    {
        _format = System.Enum.Parse<StoredFormat>(format);
        await StartAsync(Derived(""));

        string? refusal = await StartAsync(Class(members));

        if (expected is null) Assert.Null(refusal);
        else Assert.Contains(expected, refusal);
        Assert.Null(await StartAsync(Class(members), AcceptanceIn(refusal)));
        Assert.Null(await StartAsync(Class(members)));
    }

    [Fact]
    public async Task A_member_that_is_removed_again_needs_its_attribute_before_a_copy_is_written()
    {
        (string first, string second) = (Record("int A"), Record("int A, int B"));
        foreach (string build in (string[])[first, second, first]) await StartAsync(build);
        string stored = SiloOf(second, null).Write(Activator.CreateInstance(RootOf(second).Type, 1, 2));
        StateJson json = SiloOf(first, null).Json;
        await json.DeserializeAsync<object>(new BinaryData(stored), default, holder: this);
        object copy = Activator.CreateInstance(RootOf(first).Type, 3)!;

        var refusal = Assert.Throws<ArgumentException>(() => json.SerializeFor(this, copy));

        Assert.Contains("[RemovedMembers(\"B\")]", refusal.Message);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task An_event_that_0_8_0_has_recorded_keeps_the_order_of_its_parameters(bool isUpgradedFirst)
    {
        const string Limited = ", int Limit = 5";
        (string old, string exchanged) = (Record("int From, int To" + Limited), Record("int To, int From" + Limited));
        await StartAsync(old);
        await cluster.Store.DeleteAsync(HistoryKeyOf("State" + TypeLayout.Suffix));
        await cluster.Store.PutAsync(ProviderKeys.Prefix("streams", _service) + "row", "");
        if (isUpgradedFirst) await StartWithoutStatesAsync(old);

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => StartWithoutStatesAsync(exchanged));

        Assert.Contains("State.To: it had the id 1, and now has 0", refusal.Message);
        await StartWithoutStatesAsync(old);

        Task StartWithoutStatesAsync(string source)
        {
            JsonSilo silo = SiloOf(source, null);
            silo.Json.Codecs.Json.Aliases["State"] = RootOf(source).Type;
            return silo.NewTypeCheck(roots: []).RecordAsync(default);
        }
    }

    /// <summary>A test's process cannot be reloaded, so the test lets all fields of the build count as new.</summary>
    [Fact]
    public async Task A_write_is_refused_once_a_hot_reload_has_changed_the_members()
    {
        string build = Class(Limit);
        TypeCheck check = CheckOf(build);
        Type state = RootOf(build).Type;
        await check.RequireWritableAsync(RootOf(build), default);
        Assert.Empty(AddedFields.Of(state.Module)!.TakeNew());
        FieldOf<HashSet<Type>>("s_watched").Add(state);
        FieldOf<Dictionary<Module, AddedFields?>>("s_modules")[state.Module] = new(state.Module, knownRows: 0);

        HotReload.UpdateApplication(null);
        Exception? refusal =
            await Xunit.Record.ExceptionAsync(() => check.RequireWritableAsync(RootOf(build), default));
        FieldOf<HashSet<Type>>("s_changed").Clear();
        HotReload.UpdateApplication(null);

        Assert.Contains("A hot reload has changed the members of State", refusal?.Message);

        static T FieldOf<T>(string name) =>
            (T)typeof(HotReload).GetField(name, BindingFlags.NonPublic | BindingFlags.Static)!.GetValue(null)!;
    }

    [Theory]
    [InlineData("Json", true), InlineData("Binary", true), InlineData("Text", false), InlineData("Other", false)]
    public async Task Another_name_with_the_same_id_is_a_rename_only_if_the_format_follows_ids(
        string format, bool isRename)
    {
        _format = System.Enum.Parse<StoredFormat>(format);
        await StartAsync(Class(Limit));

        string? refusal = await StartAsync(Class(Bonus));

        if (isRename) Assert.Null(refusal);
        else Assert.Contains("State.Limit", refusal);
    }

    [Fact]
    public async Task An_id_passes_to_a_new_name_only_if_no_build_has_dropped_it()
    {
        // The member is added, rolled back, deployed again, renamed and removed.
        foreach (string members in (string[])["", Limit, "", Limit, Bonus, ""])
            Assert.Null(await StartAsync(Class(members)));

        string reused = Class("[Id(1)] public int Score { get; set; }");
        string? refusal = await StartAsync(reused);

        Assert.Matches("State.Score: it would get the values of the removed member (Limit|Bonus)", refusal);
        Assert.Null(await StartAsync(Class(Limit)));
        Assert.Null(await StartAsync(Class("")));
        Assert.Null(await StartAsync(reused, AcceptanceIn(refusal)));
        Assert.Contains("State.Limit: an accepted change", await StartAsync(Class(Limit)));
        Assert.Null(await StartAsync(Class("")));
    }

    [Theory]
    [InlineData(Limit, "[Id(2)] public int Limit { get; set; }", "State.Limit: it had the id 1, and now has 2")]
    [InlineData(Limit, "[Id(1)] public string Note { get; set; }", "State.Note: it has the id of Limit")]
    [InlineData(Limit, "[Id(1)] public long? Limit { get; set; }", null)]
    [InlineData("public string Zip { get; set; }", "public int Zip { get; set; }", "State.Zip: it was a string")]
    [InlineData("public DateTimeOffset At;", "public DateTime At;", "State.At: it was a DateTimeOffset")]
    [InlineData("public enum A { X, Y } public A It;", "public enum B { Y, X } public B It;", "State.It: it was a")]
    [InlineData("public enum A { X, Y } public A It;", "public enum B { X, Y } public B It;", null)]
    [InlineData("public decimal It;", "public long It;", "State.It: it was stored as a System.Decimal")]
    [InlineData("public int It;", "public List<int> It;", "State.It: its stored values have another type")]
    [InlineData("public List<int> It;", "public HashSet<long> It;", null)]
    [InlineData("public decimal? It;", "public decimal It;", "State.It: it was nullable")]
    [InlineData("[Id(1)] public List<int?> It;", "[Id(1)] public int[] Other;", "State.Other: it was nullable")]
    [InlineData("public int? It;", "public string It;", null)]
    [InlineData("public Guid It;", "public List<Guid> It;", "State.It: its stored values have another type")]
    [InlineData("public List<int> It;", "public List<List<int>> It;", "State.It: its stored values have another")]
    [InlineData("public Dictionary<string, int> It;", "public List<KeyValuePair<string, int>> It;", "another type")]
    [InlineData("public Dictionary<string, int> It;", "public IReadOnlyDictionary<string, int> It;", null)]
    [InlineData("public enum A { X, Y } public Dictionary<A, int> It;",
        "public enum A { X } public Dictionary<A, int> It;", "give the enum [RemovedMembers(\"Y\")]")]
    [InlineData("public enum A { X, Y } public Dictionary<A, int> It;",
        "[RemovedMembers(\"Y\")] public enum A { X } public Dictionary<A, int> It;", null)]
    [InlineData("public class A { } public A It;", "public class B { } public B It;", "[Alias(\"State+A\")]")]
    [InlineData("public class A { } public A It;", "[Alias(\"State+A\")] public class B { } public B It;", null)]
    [InlineData("public int Balance;", "public int Total;", "give it [RenamedFrom(\"Balance\")]")]
    [InlineData("public int Balance;", "[RenamedFrom(\"Balance\")] public int Total;", null)]
    [InlineData(Limit, "[Id(2)] public int Bonus { get; set; }", null)]
    [InlineData(Shapes + "[GenerateSerializer] public class Circle : Shape;",
        Shapes + "[GenerateSerializer] public class Ring : Shape;", "give it [Alias(\"State+Circle\")]")]
    [InlineData("public enum A { X, Y } public Dictionary<A, int> It;",
        "public enum A { Y, X } public Dictionary<A, int> It;", null)]
    public async Task A_change_of_a_member_is_refused_if_values_would_get_another_meaning(
        string before, string after, string? expected)
    {
        await StartAsync(Class(before));

        string? refusal = await StartAsync(Class(after));

        if (expected is null) Assert.Null(refusal);
        else Assert.Contains(expected, refusal);
    }

    [Fact]
    public async Task A_parameter_may_be_inserted_and_keeps_its_value_when_the_old_build_writes()
    {
        (string old, string inserted) = (Record("int A, int B"), Record("int A, int New, int B"));
        await StartAsync(old);
        Assert.Null(await StartAsync(inserted));
        (JsonSilo before, JsonSilo after) = (SiloOf(old, null), SiloOf(inserted, null));
        object state = Activator.CreateInstance(_releases[inserted].ResolveType("State"), 1, 2, 3)!;

        Assert.Equal(state, after.Read<object>(before.Write(before.Read<object>(after.Write(state)))));

        Assert.Null(await StartAsync(Record("int A")));
        Assert.Contains("State.C: it has the position of", await StartAsync(Record("int A, int C")));
    }

    [Fact]
    public async Task One_refusal_names_all_changes_with_the_lines_to_add()
    {
        const string Role = "public enum Role { Guest, Banned }";
        await StartAsync(Record("int Debt, Role Role") + Role);

        string? refusal = await StartAsync(Record("int Credit, Role Role") + Role.Replace("Banned", "Admin"));

        Assert.All(["RenamedFrom(\"Debt\")", "RemovedMembers(\"Debt\")", "RenamedFrom(\"Banned\")",
            "RemovedMembers(\"Banned\")", "AcceptChanges="], line => Assert.Contains(line, refusal));
    }

    [Fact]
    public async Task A_type_without_values_may_change_until_the_first_build_writes_one()
    {
        (string old, string inserted) = (Enum("Open, Paid"), Enum("Draft, Open, Paid"));
        foreach (string build in (string[])[old, inserted, old]) Assert.Null(await StartAsync(build, writes: false));
        TypeCheck running = CheckOf(old);
        await running.RecordAsync(default);

        Assert.Null(await StartAsync(inserted));

        await Assert.ThrowsAsync<InvalidOperationException>(() => running.RequireReadableAsync(RootOf(old), default));
        await Assert.ThrowsAsync<InvalidOperationException>(() => running.RequireWritableAsync(RootOf(old), default));
        Assert.Contains("Status.Open", await StartAsync(old));
    }

    [Theory, InlineData("Binary"), InlineData("Text"), InlineData("Other")]
    public async Task A_build_that_would_erase_a_member_starts_only_if_its_code_or_the_setting_gives_that_up(
        string format)
    {
        _format = System.Enum.Parse<StoredFormat>(format);
        (string old, string next) = (Class(""), Class(Limit));
        Assert.Null(await StartAsync(old));
        // A build that is withdrawn before its first write leaves no trace.
        Assert.Null(await StartAsync(next, writes: false));
        foreach (string build in (string[])[old, next]) Assert.Null(await StartAsync(build));

        string? refusal = await StartAsync(old);

        Assert.Contains("State.Limit: another build has stored it", refusal);
        Assert.Null(await StartAsync(old, AcceptanceIn(refusal)));
        Assert.Null(await StartAsync(old));
    }

    [Fact]
    public async Task A_class_is_read_from_another_assembly_and_a_collection_as_another_one()
    {
        string source = Class("[Id(1)] public List<Item> Items = [new()];") + "[GenerateSerializer] public class Item;";
        JsonSilo old = SiloOf(source, null);
        string stored = old.Write(Activator.CreateInstance(RootOf(source).Type));
        var renamed = new Release($"Renamed{_service}", [source.Replace("List<", "HashSet<")], cluster.Silo);
        JsonSilo next = renamed.NewSilo();
        next.Json.Codecs.Json.Aliases["State"] = renamed.ResolveType("State");
        next.Json.Codecs.Json.Aliases["Item"] = renamed.ResolveType("Item");

        object? read = await next.Json.DeserializeAsync<object>(new BinaryData(stored), default);

        Assert.Matches($@"HashSet`1\[\[Item, Renamed{_service}\]\].*""\$type"":""Item, Renamed", next.Write(read));
    }

    [Theory]
    [InlineData("Text", "List<int>", "HashSet<int>"), InlineData("Text", "ISet<int>", "int[]")]
    [InlineData("Binary", "List<List<int>>", "List<HashSet<int>>"), InlineData("Other", "IList<int>", "ISet<int>")]
    public async Task Other_formats_allow_no_change_between_a_list_and_a_set(string format, string before, string after)
    {
        _format = System.Enum.Parse<StoredFormat>(format);
        await StartAsync(Class($"[Id(1)] public {before} It {{ get; set; }}"));

        string? refusal = await StartAsync(Class($"[Id(1)] public {after} It {{ get; set; }}"));

        Assert.Contains("State.It: it changes between a list and a set", refusal);
    }

    [Fact]
    public async Task An_event_cannot_rename_a_member_if_its_serializer_ignores_the_attribute()
    {
        (_format, _isRewritten) = (StoredFormat.Other, false);
        await StartAsync(Class(Limit));

        string? refusal = await StartAsync(Class($"[RenamedFrom(\"Limit\")] {Bonus}"));

        Assert.Contains("State.Bonus: its serializer ignores [RenamedFrom]", refusal);
    }

    [Fact]
    public async Task A_build_drops_the_getters_of_another_because_their_values_would_grow_stale()
    {
        string next = Class(Limit + " public int Twice => 2 * Limit; public int Plain { get; set; } = 5;");
        await StartAsync(next);
        JsonSilo old = SiloOf(Class(Limit), null);

        string written = old.Write(old.Read<object>(
            $$"""{"$type":"State, {{_service}}","Limit":1,"Plain":5,"Twice":2}"""));

        Assert.EndsWith("\"Limit\":1,\"Plain\":5,\"$defaults\":\"Key,$null\"}", written);
    }

    [Fact]
    public async Task A_row_of_a_later_release_refuses_no_build()
    {
        foreach (string kind in (string[])["classes", "types", "builds"])
            await cluster.Store.PutAsync(ProviderKeys.Prefix(kind, _service) + "State", "newer");

        Assert.Null(await StartAsync(Class(Limit)));
    }

    /// <summary>These rows are in users' stores and backups.</summary>
    [Fact]
    public async Task A_frozen_row_opens()
    {
        await StartAsync(Class(Limit));
        await StartAsync(Class("[Id(2)] public string Note { get; set; }"));
        byte[] key = ProviderKeys.Encode(TypeHistory.PrefixOf(_service) + "State");

        Assert.Equal(
            "010208346366306637303908613031663931666300030139034B657902000132044E6F746501000131054C696D69740201",
            Convert.ToHexString((await cluster.Store.GetAsync(key))!.Value.Span));
    }

    [Fact]
    public async Task A_frozen_layout_opens()
    {
        await StartAsync(Derived("public Dictionary<string, int?[]> Rows;"));
        byte[] key = HistoryKeyOf("State" + TypeLayout.Suffix);

        TypeHistory layout = TypeHistory.Decode(key, (await cluster.Store.GetAsync(key))!.Value);

        Assert.Equal(
            ["(bases)=Entity", "Key=v\nSystem.Int32", "Rows=r{rr[n]}\nSystem.String\nSystem.Int32",
                "Version=v\nSystem.Int32"],
            layout.Members.Select(past => $"{past.Member.Name}={past.Member.Id}").Order(StringComparer.Ordinal));
    }

    private static string AcceptanceIn(string? refusal) => Regex.Match(refusal ?? "", @"=(\S+)\. ").Groups[1].Value;

    private static string Derived(string members) =>
        "[Immutable, GenerateSerializer] public class Entity { [Id(0)] public int Version; } "
        + Class(members).Replace("class State", "class State : Entity");

    private static string Class(string members) =>
        $"[Immutable, GenerateSerializer] public class State {{ [Id(9)] public int Key; {members} }}";

    private static string Record(string parameters) =>
        $"[Immutable, GenerateSerializer] public record State({parameters});";

    private static string Enum(string members) =>
        $"public enum Status {{ {members} }} {Class("[Id(0)] public List<Status?> Stages { get; set; }")}";

    private static string NamedEnum(string members) =>
        "[Newtonsoft.Json.JsonConverter(typeof(Newtonsoft.Json.Converters.StringEnumConverter))] " + Enum(members);

    private byte[] HistoryKeyOf(string row) =>
        ProviderKeys.Encode(TypeHistory.PrefixOf(_service) + TypeHistory.PathOf((StoredFormat.Json, row)));

    private JsonSilo SiloOf(string source, string? accepted)
    {
        if (!_releases.TryGetValue(source, out Release? release))
            _releases[source] = release = new Release(_service, [source], cluster.Silo);
        JsonSilo silo = release.NewSilo();
        silo.Settings[TypeComparison.Setting] = accepted;
        return silo;
    }

    /// <param name="writes">Whether the build then writes a state.</param>
    /// <returns>Why the build is refused; null if it serves.</returns>
    private async Task<string?> StartAsync(string source, string? accepted = null, bool writes = true)
    {
        TypeCheck check = CheckOf(source, accepted);
        try
        {
            await check.CheckStartAsync(default);
        }
        catch (OrleansConfigurationException refusal)
        {
            return refusal.Message;
        }
        await check.RecordAsync(default);
        if (writes) await check.RequireWritableAsync(RootOf(source), default);
        return null;
    }

    private StoredRoot RootOf(string source) => new(_releases[source].ResolveType("State"), _format, _isRewritten);

    private TypeCheck CheckOf(string source, string? accepted = null) =>
        SiloOf(source, accepted).NewTypeCheck([RootOf(source)]);
}
