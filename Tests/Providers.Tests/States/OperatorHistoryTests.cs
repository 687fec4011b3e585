using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;
using Orleans.Raft.Testing;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The shell's commands for histories, feeds and counts, on a real silo.</summary>
public sealed class OperatorHistoryTests(OperatorHistoryTests.Silo silo) : IClassFixture<OperatorHistoryTests.Silo>
{
    private IKeyValueStore Store =>
        silo.Cluster.Client.ServiceProvider.GetRequiredService<IKeyValueStore>().ForProviders();

    [Fact]
    public async Task Versions_are_listed_newest_first_and_read_by_number_or_by_their_printed_time()
    {
        long[] versions = await WriteAsync(26, "first", "second", null);
        string[] lines = (await RunAsync("state history memo 26 text --app-keys")).Split('\n');
        Assert.Collection(lines, line => Assert.Matches($@"^version={versions[2]} time=\S+Z cleared$", line),
            line => Assert.Matches($@"^version={versions[1]} time=\S+Z bytes=\d+$", line), line => Assert.StartsWith($"version={versions[0]} ", line),
            line => Assert.Equal("(3 rows)", line));
        Assert.Equal($"{lines[0]}\n(1 rows)", await RunAsync("state history memo 1A text --limit 1"));
        Assert.Contains("first", await RunAsync($"state history memo 1A --version {versions[0]} text"));
        Assert.Contains("second", await RunAsync($"state history memo 1A text --at {Regex.Match(lines[1], @"time=(\S+)").Groups[1]}"));
        Assert.Equal("(nil)", await RunAsync($"state history memo 1A text --version {versions[2]}"));
        Assert.Equal($"version={versions[2]}\n(nil)", await RunAsync("state get memo 1A --version text"));

        JsonNode listed = JsonNode.Parse(await RunAsync("state history memo 1A text --json"))!["versions"]!;
        Assert.Equal([$"{versions[2]} true", $"{versions[1]} false", $"{versions[0]} false"],
            listed.AsArray().Select(one => $"{one!["version"]} {one["cleared"]}"));
        JsonNode read = JsonNode.Parse(await RunAsync($"state history memo 1A text --version={versions[1]} --json"))!;
        Assert.Equal($"{versions[1]} second {listed[1]!["time"]}", $"{read["version"]} {read["state"]!["Title"]} {read["time"]}");
        Assert.StartsWith("ERR Refused", await RunAsync("state history memo 1A text --at 2020-01-01T00:00Z"));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_list_of_versions_continues_after_its_first_page()
    {
        long[] versions = await WriteAsync(2, [.. Enumerable.Repeat("busy", 1026)]);
        JsonArray listed = JsonNode.Parse(await RunAsync("state history memo 2 text --json"))!["versions"]!.AsArray();
        Assert.Equal(Enumerable.Reverse(versions), listed.Select(one => (long)one!["version"]!));
        Assert.EndsWith("(1025 rows)", await RunAsync("state history memo 2 text --limit 1025"));
    }

    [Fact]
    public async Task A_restore_writes_a_new_version_with_its_indexes_and_a_refused_one_changes_nothing()
    {
        long[] versions = await WriteAsync(3, "undo-a", null, "undo-b");
        Assert.Contains("has no version", await RunAsync($"state restore memo 3 text --version {long.MaxValue - 1}"));
        Assert.Contains($"version={versions[2]}", await RunAsync($"state restore memo 3 text --version {versions[0]} --if-version {versions[1]}"));
        Assert.Equal("OK", await RunAsync($"state restore memo 3 text --version {versions[0]} --if-version {versions[2]}"));
        Assert.Equal("undo-a", (await Grain(3).Read("text"))?.Title);
        Assert.EndsWith("(4 rows)", await RunAsync("state history memo 3 text"));
        Assert.Equal(("1", "0"), (await RunAsync("state count title --equals undo-a"), await RunAsync("state count title --equals undo-b")));

        await WriteAsync(4, "undo-b");
        Assert.Contains("unique index", await RunAsync($"state restore memo 3 text --version {versions[2]}"));
        Assert.Equal("OK", await RunAsync($"state restore memo 3 text --version {versions[1]}"));
        Assert.Null(await Grain(3).Read("text"));
        Assert.Equal("OK", await RunAsync($"state restore memo 3 text --version {versions[0]}"));
        Assert.Equal("undo-a", (await Grain(3).Read("text"))?.Title);
    }

    [Theory]
    [InlineData(5, "text", 3_000_000)]
    [InlineData(6, "binary", 10)]
    [InlineData(7, "binary", 3_000_000)]
    public async Task A_large_or_binary_version_is_restored(long key, string state, int length)
    {
        var old = new Memo { Title = $"large-{key}", Body = new string('a', length) };
        long first = await Grain(key).Write(state, old);
        await Grain(key).Write(state, new Memo { Title = $"small-{key}" });
        Assert.StartsWith(state == "binary" ? "(binary, " : "{", await RunAsync($"state history memo {key} {state} --version {first}"));
        Assert.Equal("OK", await RunAsync($"state restore memo {key} {state} --version {first}"));
        Assert.Equal(old, await Grain(key).Read(state));
    }

    [Fact]
    public async Task A_history_is_found_when_its_state_has_no_row()
    {
        long[] versions = await WriteAsync(0x10, "rowless", null);
        StateAddress state = await new StateBrowser(Store).ListAsync(new(Type: "memo", Name: "text", Key: "10"), keysOnly: true)
            .Select(row => row.Address).SingleAsync();
        await Store.DeleteAsync(state.RowKey);
        Assert.Contains("rowless", await RunAsync($"state history memo 10 text --version {versions[0]}"));
    }

    [Fact]
    public async Task An_erasure_covers_all_states_of_one_grain_and_keeps_the_present_versions()
    {
        long[] versions = await WriteAsync(8, "erased-1", "erased-2", "erased-3");
        await WriteAsync(9, "kept-1", "kept-2");
        foreach (string title in new[] { "erased-4", "erased-5" }) await Grain(8).Write("binary", new Memo { Title = title });
        Assert.Contains("fits several states", await RunAsync("state history memo 8"));
        Assert.Equal("OK (3 versions erased)", await RunAsync("state erase-history memo 8 --app-keys"));
        Assert.Equal("""{"ok":true,"erased":0}""", await RunAsync("state erase-history memo 8 --json"));
        Assert.Matches($@"^version={versions[2]} time=unknown bytes=\d+\n\(1 rows\)$", await RunAsync("state history memo 8 text"));
        Assert.EndsWith("(2 rows)", await RunAsync("state history memo 9 text"));
        Assert.StartsWith("ERR BadArgument", await RunAsync("state erase-history memos 8"));
        Assert.Contains("nothing was erased", await RunAsync("state erase-history memo 7654321"));
    }

    [Fact]
    public async Task A_key_that_is_another_grains_number_is_explained_and_changed_only_after_a_yes()
    {
        foreach (int key in new[] { 500, 0x500 }) await WriteAsync(key, $"twin-1-{key}", $"twin-2-{key}");
        using var log = new StringWriter();
        List<string> questions = [];
        bool agrees = false;
        var runner = new CommandRunner(new ShellContext(Store, null!, null, null, new() { Log = log }, new PlainOutput(Stream.Null))
        {
            States = silo.Cluster.Client.ServiceProvider.GetRequiredService<IStateEditor>(),
            Confirm = question =>
            {
                questions.Add(question);
                return agrees;
            },
        });
        string[] lines = ["get memo 500 text", "del memo 500 text", "erase-history memo 500", "put memo 500 text {}"];
        foreach (string line in lines) await runner.RunAsync(null, () => Lexer.Split(Encoding.UTF8.GetBytes($"state {line}")), default);
        Assert.Contains("names the grain memo/1280. For memo/500, use the key 1F4 or add --app-keys.", log.ToString());
        Assert.Equal(Enumerable.Repeat("Change memo/1280, and not memo/500?", 3), questions);
        Assert.EndsWith("(2 rows)", await RunAsync("state history memo 500 text"));

        await WriteAsync(0x600, "single");
        await runner.RunAsync(null, () => Lexer.Split("state put memo 600 text {}"u8), default);
        Assert.Equal("Change memo/1536, and not memo/600?", questions[^1]);

        agrees = true;
        await runner.RunAsync(null, () => Lexer.Split("state del memo 500 text"u8), default);
        Assert.Equal("(nil)", await RunAsync("state get memo 1280 text --app-keys"));
        Assert.Contains("twin-2", await RunAsync("state get memo 500 text --app-keys"));
    }

    [Fact]
    public async Task A_script_must_say_which_of_two_grains_it_changes()
    {
        foreach (int key in new[] { 700, 0x700 }) await WriteAsync(key, $"script-1-{key}", $"script-2-{key}");
        foreach (string line in new[] { "del memo 700 text", "erase-history memo 700", "put memo 700 text {}" })
        {
            Assert.Matches("^ERR BadArgument: .*add --app-keys for memo/700, or --stored-keys for memo/1792$",
                await RunAsync($"state {line}"));
        }
        Assert.StartsWith("ERR BadOption", await RunAsync("state del memo 700 text --stored-keys --app-keys"));
        Assert.EndsWith("(2 rows)", await RunAsync("state history memo 700 text"));

        Assert.Equal("OK", await RunAsync("state del memo 700 text --stored-keys"));
        Assert.Equal("(nil)", await RunAsync("state get memo 1792 text --app-keys"));
        Assert.Contains("script-2-700", await RunAsync("state get memo 700 text --app-keys"));
    }

    [Fact]
    public async Task A_state_without_a_history_gives_an_error_and_no_empty_list()
    {
        await silo.Cluster.Client.GetGrain<IUserGrain>("plain").Write(new User());
        Assert.StartsWith("""{"error":{"code":"Refused",""", await RunAsync("state history user plain --json"));
        Assert.Contains("AddStateHistory", await RunAsync("state restore user plain --version 1"));
    }

    [Fact]
    public async Task An_index_gives_its_highest_values_first_and_counts_its_matches()
    {
        foreach (int number in Enumerable.Range(1, 4)) await WriteAsync(0x20 + number, $"top-{number}");
        Assert.Matches(@"^key=23 .*\nkey=22 .*\n\(2 rows\)$", await RunAsync("state query title --from top- --before top-4 --reverse --limit 2"));
        Assert.Equal("3", await RunAsync("state count title --from top- --before top-4"));
        Assert.Equal("""{"count":1}""", await RunAsync("state count title --equals top-2 --json"));
        Assert.Contains("String", await RunAsync("state count title --equals 5"));
    }

    [Fact]
    public async Task One_of_several_feeds_is_resent_and_stopped_by_its_printed_names()
    {
        // No silo has this service, so none sends its states.
        var rows = new StateRows(Store, "idle", () => Task.FromResult(true));
        await rows.Layout.RequireMovedAsync(default);
        await new RecorderKeeper(rows).AddAsync(
            [new("Shop.Order", Feed: null) { Keep = TimeSpan.FromDays(30) }, new("Shop.Order", new("mail", "a b", 0)), new("Shop.Order", new("mail", "c", 0))],
            [new StateKind("idle", "Default", "order", "state").Prefix], default);
        Assert.Contains("--namespace", await RunAsync("state stop-feed Shop.Order"));
        Assert.Contains("no such feed", await RunAsync("state stop-feed Shop.Order --provider other"));
        Assert.Equal("OK", await RunAsync("state resend-feed Shop.Order --namespace c"));
        Assert.Equal("""
            kind=history class=Shop.Order service=idle keep=30.00:00:00
            kind=feed class=Shop.Order service=idle provider=mail namespace=a\x20b sending_existing=no
            kind=feed class=Shop.Order service=idle provider=mail namespace=c sending_existing=yes
            (3 rows)
            """, await RunAsync("state recorders --service idle"));

        Assert.Equal("OK", await RunAsync(@"state stop-feed Shop.Order --namespace a\x20b"));
        Assert.Equal("Shop.Order ", Complete("state stop-history Shop"));
        Assert.Equal("OK", await RunAsync("state stop-history Shop.Order"));
        Assert.Equal((null, "Shop.Order "), (Complete("state stop-history Shop"), Complete("state stop-feed Shop")));
        Assert.Equal("""
            {"recorders":[{"kind":"feed","class":"Shop.Order","service":"idle","provider":"mail","namespace":"c","sendingExisting":true}]}
            """, await RunAsync("state recorders --service idle --json"));
        Assert.Equal("OK", await RunAsync("state stop-feed Shop.Order"));
        Assert.Equal("(0 rows)", await RunAsync("state recorders --service idle"));
    }

    private IMemoGrain Grain(long key) => silo.Cluster.Client.GetGrain<IMemoGrain>(key);

    private Task<string> RunAsync(string line) => SharedCluster.RunAsync(silo.Cluster.Client.ServiceProvider, line);

    private string? Complete(string line) => new Completer(new ClusterNames(new ShellContext(
        Store, silo.Cluster.Client.ServiceProvider.GetRequiredService<IClusterAdministration>(), null, null,
        new ShellOptions { TimeProvider = new VirtualTime() }, new PlainOutput(Stream.Null))).Find).Complete(line).Text;

    private async Task<long[]> WriteAsync(long key, params string?[] titles)
    {
        List<long> versions = [];
        foreach (string? title in titles) versions.Add(await Grain(key).Write("text", title is null ? null : new Memo { Title = title }));
        return [.. versions];
    }

    public sealed class Silo : IAsyncLifetime
    {
        public InProcessTestCluster Cluster { get; } = SharedCluster.Build(1, builder =>
        {
            builder.AddStateHistory<Memo>(TimeSpan.FromDays(1)).AddStateIndex<Memo>("title", memo => memo.Title, unique: true)
                .AddOrleansRaftGrainStorage("binary");
            builder.Services.AddOptions<Configuration.OrleansRaftGrainStorageOptions>("binary").Configure<Serializer>(
                (options, serializer) => options.GrainStorageSerializer = new OrleansGrainStorageSerializer(serializer));
        }, _ => { });

        public Task InitializeAsync() => Cluster.DeployAsync();

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }

    [GenerateSerializer]
    public sealed record Memo
    {
        [Id(0)]
        public string? Title { get; set; }

        [Id(1)]
        public string? Body { get; set; }
    }

    public interface IMemoGrain : IGrainWithIntegerKey
    {
        /// <summary>Returns the new version.</summary>
        Task<long> Write(string state, Memo? memo);

        Task<Memo?> Read(string state);
    }

    [GrainType("memo")]
    public sealed class MemoGrain(
        [PersistentState("text")] IPersistentState<Memo> text, [PersistentState("binary", "binary")] IPersistentState<Memo> binary)
        : Grain, IMemoGrain
    {
        public async Task<long> Write(string state, Memo? memo)
        {
            if (memo is not null) Named(state).State = memo;
            await (memo is null ? Named(state).ClearStateAsync() : Named(state).WriteStateAsync());
            return RecordVersion.Parse(Named(state).Etag).Number;
        }

        public async Task<Memo?> Read(string state)
        {
            await Named(state).ReadStateAsync();
            return Named(state).RecordExists ? Named(state).State : null;
        }

        private IPersistentState<Memo> Named(string state) => state == "text" ? text : binary;
    }
}
