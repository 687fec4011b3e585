using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Persistence;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Migration;
using Orleans.Raft.Node;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Processes;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;
using Orleans.Storage;
using StackExchange.Redis;

namespace Orleans.Raft.Providers.Tests;

/// <summary>What keeps a move from finishing.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class AccountTests
{
    [ProgramFact("redis-server")]
    public async Task A_source_that_lists_nothing_or_less_than_grains_have_read_needs_an_explicit_word()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync(), wrong = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo => other.AddTo(silo, "Default"));
        for (int key = 1; key <= 2; key++) await cluster.Grains.GetGrain<IIntegerNote>(key).Write("old");
        await cluster.DeployAsync(silo => Move(silo, other));

        await AssertRefusedAsync(cluster, wrong.Source, "lists no state");
        Assert.True((await cluster.Move.CopyInAsync(wrong.Source, new() { TrustsSource = true })).IsComplete);
        await cluster.Grains.GetGrain<IIntegerNote>(1).Write("new");
        GrainId[] some = [cluster.Grains.GetGrain<IIntegerNote>(2).GetGrainId()];
        await AssertRefusedAsync(cluster, StateSource.Grains(some.ToAsyncEnumerable()), "'integer' of integernote/1");
        Assert.True(await cluster.Move.CopyInAsync(other.Source) is { IsComplete: true, Equal: 1, Newer: 1 });
    }

    [ProgramFact("redis-server")]
    public async Task A_state_that_is_added_to_the_options_of_a_running_copy_counts_only_for_the_next_copy()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo => other.AddTo(silo, "Default"));
        await cluster.Grains.GetGrain<IMadeNote>(1).Write("old");
        await cluster.DeployAsync(silo => Move(silo, other));

        var source = StateSource.Grains(AsyncEnumerable.Repeat(cluster.Grains.GetGrain<IMadeNote>(1).GetGrainId(), 1));
        var options = new CopyOptions();
        Task<CopyReport> running = cluster.Move.CopyInAsync(source, options);
        options.AddState<MadeNote, TextNote>("integer");
        Assert.Equal(0, (await running).Copied);
        Assert.Equal(1, (await cluster.Move.CopyInAsync(source, options)).Copied);
    }

    [ProgramFact("redis-server")]
    public async Task States_that_expire_in_Redis_move_only_with_a_rule_of_expiry()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo => other.AddTo(Expiring(silo), "Default"));
        await cluster.Grains.GetGrain<IIntegerNote>(1).Write("old");
        await cluster.Grains.GetGrain<ITwinNote<int>>("generic").Write("old");

        await cluster.DeployAsync(silo => Move(Expiring(silo), other));
        await AssertRefusedAsync(cluster, other.Source, "Call AddStateExpiry", "Name its grain");

        await cluster.DeployAsync(silo => Move(Expiring(silo).AddStateExpiry<TextNote>(TimeSpan.FromDays(1)), other));
        CopyReport report = await cluster.Move.CopyInAsync(other.Source, new() { Choose = _ => [] });
        Assert.True(report is { IsComplete: true, Equal: 1, LeftBehind: 1 }, $"{report}");

        static ISiloBuilder Expiring(ISiloBuilder silo) => silo.ConfigureServices(services =>
            services.Configure<RedisStorageOptions>("Default", redis => redis.EntryExpiry = TimeSpan.FromDays(1)));
    }

    [ProgramFact("redis-server")]
    public async Task A_source_that_has_only_the_rows_of_another_storage_needs_an_explicit_word()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync(), wrong = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo => wrong.AddTo(silo, "Default"));
        await cluster.Grains.GetGrain<ITwinNote<int>>("generic").Write("of another storage");
        await cluster.DeployAsync(silo => other.AddTo(silo, "Default"));
        await cluster.Grains.GetGrain<IIntegerNote>(1).Write("old");
        await cluster.DeployAsync(silo => Move(silo, other));

        await AssertRefusedAsync(cluster, wrong.Source, "may be another storage's");
        Assert.True(await cluster.Move.CopyInAsync(wrong.Source, new() { TrustsSource = true }) is { IsComplete: true, Kept: 1 });
    }

    [ProgramFact("redis-server")]
    public async Task An_older_copy_of_the_database_is_refused_as_a_source_but_a_row_that_has_just_changed_is_not()
    {
        await using OtherStorage live = await OtherStorage.StartRedisAsync(), older = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo => older.AddTo(silo, "Default"));
        await cluster.Grains.GetGrain<IIntegerNote>(1).Write("older");
        await cluster.DeployAsync(silo => live.AddTo(silo, "Default"));
        await cluster.Grains.GetGrain<IIntegerNote>(1).Write("live");
        await cluster.DeployAsync(silo => Move(silo, live));

        await AssertRefusedAsync(cluster, older.Source, "another value than the provider");
        await cluster.Grains.GetGrain<IIntegerNote>(1).Write("newer");
        await AssertRefusedAsync(cluster, older.Source, "another value than the provider");
        // The listings for the copy and for the comparison still have the earlier value.
        var changing = new ListedInTurn(older.Source, older.Source, live.Source);
        Assert.True(await cluster.Move.CopyInAsync(changing) is { IsComplete: true, Newer: 1 });
    }

    [ProgramFact("redis-server")]
    public async Task A_replica_of_Redis_is_refused_as_a_source()
    {
        (LocalServer server, string address) =
            await OtherStorage.StartRedisServerAsync($"--replicaof 127.0.0.1 {Ports.FreePort()}");
        await using (server)
        await using (ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync(address))
        {
            Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(
                async () => await StateSource.Redis(redis).ListAsync("service", [], null, default).CountAsync());
            Assert.Contains("only replicas", refusal.Message);
        }
    }

    [ProgramFact("redis-server")]
    public async Task A_dry_run_finds_what_the_store_would_refuse_or_change()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo => other.AddTo(silo, "Default", binary: true));
        await cluster.Grains.GetGrain<IIntegerNote>(1).Write(new string('x', 2000));
        await cluster.Grains.GetGrain<IRichNote>(1).Write("lossy");
        await cluster.Grains.GetGrain<IMadeNote>(1).Write("unreadable");
        await cluster.DeployAsync(silo =>
        {
            Move(silo, other, binary: true);
            silo.Services.Configure<OrleansRaftGrainStorageOptions>("Default",
                options => (options.MaxStateBytes, options.GrainStorageSerializer) = (1000, new PlainJson()));
        });
        await AssertRefusedAsync(cluster, other.Source, "MaxStateBytes", "would change its", "PlainJson may not read");
    }

    [PostgresFact]
    public async Task A_row_without_a_known_grain_is_kept_until_it_is_discarded_and_holds_up_a_move_out()
    {
        await using OtherStorage other = await OtherStorage.StartPostgresAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo => other.AddTo(silo, "Default"));
        foreach (string key in new[] { "cafe", "b2", "dead", "plain" }) await Note(key).Write(key);
        await cluster.DeployAsync(silo => Move(silo, other));
        Assert.True(await cluster.Move.CopyInAsync(other.Source) is { IsComplete: true, Kept: 3, Equal: 1 });
        Assert.True(await cluster.Move.CopyInAsync(other.Source,
            new() { Choose = row => row.Description.EndsWith("DEAD", StringComparison.Ordinal) ? [] : null })
            is { IsComplete: true, Kept: 2, Equal: 1, LeftBehind: 1 });
        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.Move.DiscardKeptAsync(_ => true));
        await cluster.Move.FinishAsync();
        Assert.Equal(["CAFE", "B2"], await cluster.Move.ListKeptAsync().Where(row => !row.IsSpare)
            .Select(row => row.Description.Split(' ')[^1]).OrderDescending().ToArrayAsync());
        Assert.Equal(
            ("cafe", "cafe", null), (await Note("cafe").Read(), await Note("0CAFE").Read(), await Note("dead").Read()));

        await cluster.DeployAsync(silo =>
        {
            other.AddTo(silo, "Default");
            silo.MoveOutOfOrleansRaft();
        });
        Assert.True(await cluster.Move.CopyOutAsync(StateSource.Empty) is { IsComplete: false, Failed: 2 });
        Assert.Equal(2, await cluster.Move.DiscardKeptAsync(row => !row.IsSpare));
        Assert.True((await cluster.Move.CopyOutAsync(StateSource.Empty)).IsComplete);
        Assert.Equal(("cafe", null), (await Note("cafe").Read(), await Note("b2").Read()));

        IAnyNote Note(string key) => cluster.Grains.GetGrain<IStringNote>(key);
    }

    [ProgramFact("redis-server")]
    public async Task A_silo_without_the_storage_of_moved_subscriptions_does_not_start()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo =>
        {
            other.AddTo(silo, "news");
            silo.MoveIntoOrleansRaft("news");
        });
        Exception refusal =
            await Assert.ThrowsAnyAsync<Exception>(() => cluster.DeployAsync(silo => silo.AddMemoryStreams("news")));
        Assert.Contains("AddOrleansRaftGrainStorage(\"news\")", $"{refusal}");
    }

    [ProgramFact("redis-server")]
    public async Task A_storage_that_was_added_after_the_move_keeps_it_from_finishing()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo =>
        {
            other.AddRemindersTo(silo);
            other.AddTo(silo.MoveIntoOrleansRaft(), "Default");
        });
        await AssertRefusedAsync(cluster, other.Source, "was added after the migration");
    }

    [ProgramFact("redis-server")]
    public async Task A_copy_that_stops_undoes_an_earlier_complete_one_and_shows_why()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo => Move(silo, other));
        Assert.True((await cluster.Move.CopyInAsync(StateSource.Empty)).IsComplete);
        IAsyncEnumerable<GrainId> broken =
            AsyncEnumerable.Range(0, 1).Select(GrainId (_) => throw new IOException("It is\u001b\nunplugged."));
        await Assert.ThrowsAsync<IOException>(() => cluster.Move.CopyInAsync(StateSource.Grains(broken)));
        string[] shown = (await cluster.RunAsync("moves")).Split('\n');
        Assert.Contains("copy=incomplete", shown[0]);
        Assert.Equal(@"  problem=The copy has stopped. It is\x1b\nunplugged.", shown[1]);
        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.Move.FinishAsync());
    }

    [ProgramFact("redis-server")]
    public async Task A_row_in_a_format_of_the_application_is_kept_only_if_its_serializer_is_named()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        Action<ISiloBuilder> before = silo =>
        {
            other.AddTo(silo, "Default");
            silo.Services.Configure<RedisStorageOptions>("Default", redis => redis.GrainStorageSerializer = new MarkedJson());
        };
        Action<ISiloBuilder> move = silo => silo.MoveIntoOrleansRaft();
        Action<ISiloBuilder> named = silo => silo.Services.Configure<OrleansRaftGrainStorageOptions>("Default",
            options => options.FormerSerializerOf = stored => stored.Span[0] == MarkedJson.Mark ? new MarkedJson() : null);
        await cluster.DeployAsync(before);
        await cluster.Grains.GetGrain<IMadeNote>(1).Write("old");

        await cluster.DeployAsync(before + move);
        await AssertRefusedAsync(cluster, other.Source, "(MarkedJson), which the store's StateJson may not read");
        await cluster.DeployAsync(before + move + named);
        Assert.True(await cluster.Move.CopyInAsync(other.Source, new() { TrustsSource = true }) is { IsComplete: true, Kept: 1 });
        await cluster.Move.FinishAsync();
        await cluster.DeployAsync(named);
        Assert.Equal("old", await cluster.Grains.GetGrain<IMadeNote>(1).Read());
    }

    /// <summary>That release has given the row of a generic grain to an ordinary one, and has said "complete".</summary>
    [PostgresFact]
    public async Task A_move_that_the_third_release_has_compared_finishes_only_after_a_copy_with_an_account()
    {
        const string Json = "eyIkaWQiOiIxIiwiJHR5cGUiOiJPcmxlYW5zLlJhZnQuUHJvdmlkZXJzLlRlc3RzLlRleHROb3RlLCBPcmxlYW5zLlJhZnQuUHJv"
            + "dmlkZXJzLlRlc3RzIiwiVGV4dCI6";
        (string Key, string Value)[] written =
        [
            ("grains/{0}/Default/twinnote/twin/5a8/cleared", "A1S3/Na6cYZY"),
            ("grains/{0}/Default/twinnote/twin/6b6/north", $"ATJzjI2Qj5K2{Json}Im5vcnRoIn0="),
            ("grains/{0}/Default/twinnote/twin/981/south", $"AagojI2Qj5K2{Json}InNvdXRoIn0="),
            ("layouts/{0}", "Ag=="), ("moves/{0}/Default/compared", "MQ=="), ("moves/{0}/Default/stage", "Ag=="),
        ];
        await using OtherStorage other = await OtherStorage.StartPostgresAsync();
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo => other.AddTo(silo, "Default"));
        foreach (IAnyNote note in Notes()) await note.Write($"{note.GetGrainId().Key}");
        string service = ProviderKeys.Part(cluster.Silo.GetCluster().ServiceId);
        foreach ((string key, string value) in written)
        {
            await cluster.Silo.GetRequiredService<IKeyValueStore>().ForProviders().PutAsync(
                ProviderKeys.Encode(ProviderKeys.Root + key.Replace("{0}", service)), Convert.FromBase64String(value));
        }

        await cluster.DeployAsync(silo => Move(silo, other));
        Assert.Contains("stage=moving copy=none", await cluster.RunAsync("moves"));
        Assert.Contains("needs a complete copy", await cluster.RunAsync("moves finish Default"));
        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.Move.FinishAsync());
        Assert.True(await cluster.Move.CopyInAsync(other.Source, new() { TrustsSource = true }) is { IsComplete: true, Kept: 3 });
        await cluster.Move.FinishAsync();
        await cluster.DeployAsync(_ => { });
        Assert.Equal(["north", "south", null], (IEnumerable<string?>)await Task.WhenAll(Notes().Select(note => note.Read())));

        IAnyNote[] Notes() => [cluster.Grains.GetGrain<ITwinNote>("north"), cluster.Grains.GetGrain<ITwinNote<int>>("south"),
            cluster.Grains.GetGrain<ITwinNote>("cleared")];
    }

    private static void Move(ISiloBuilder silo, OtherStorage other, bool binary = false)
    {
        other.AddTo(silo, "Default", binary);
        silo.MoveIntoOrleansRaft();
    }

    private static async Task AssertRefusedAsync(MovingCluster cluster, StateSource source, params string[] problems)
    {
        foreach (bool isDryRun in new[] { true, false })
        {
            CopyReport report = await cluster.Move.CopyInAsync(source, new() { IsDryRun = isDryRun });
            Assert.True(!report.IsComplete && report.Failed == problems.Length, $"{report}");
            Assert.All(problems, problem => Assert.Contains(problem, $"{report}"));
        }
        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.Move.FinishAsync());
        Assert.Matches("copy=incomplete.*\n  problem=", await cluster.RunAsync("moves"));
    }

    private sealed class ListedInTurn(params StateSource[] sources) : StateSource
    {
        private int _listings;

        internal override IAsyncEnumerable<StatePage> ListAsync(
            string serviceId, KnownState[] known, string? after, CancellationToken token) =>
            sources[_listings++].ListAsync(serviceId, known, after, token);
    }

    /// <summary>Its first byte is one with which Orleans' binary format can begin too, and so can Protocol Buffers.</summary>
    private sealed class MarkedJson : IGrainStorageSerializer
    {
        public const byte Mark = 8;

        public BinaryData Serialize<T>(T? input) => new((byte[])[Mark, .. JsonSerializer.SerializeToUtf8Bytes(input)]);

        public T? Deserialize<T>(BinaryData input) => JsonSerializer.Deserialize<T>(input.ToMemory().Span[1..]);
    }

    private sealed class PlainJson : IGrainStorageSerializer
    {
        public BinaryData Serialize<T>(T? input) => BinaryData.FromObjectAsJson(input);

        public T? Deserialize<T>(BinaryData input) => input.ToObjectFromJson<T>();
    }
}
