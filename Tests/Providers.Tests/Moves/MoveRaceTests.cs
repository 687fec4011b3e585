using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Migration;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Puts the steps of a move between those of a grain's call.</summary>
[Collection(nameof(SharedCluster))]
public sealed class MoveRaceTests : IKeyedServiceProvider
{
    private static readonly GrainId Grain = GrainId.Create("note", "1");

    private readonly string _name = $"{Guid.NewGuid():N}";
    private readonly SharedCluster _cluster;
    private readonly StateStore _own;
    private readonly MoveStages _stages;
    private readonly Interrupted _other;
    private readonly MovingGrainStorage _moving;

    public MoveRaceTests(SharedCluster cluster)
    {
        _cluster = cluster;
        _own = StatesOf(
            _name, new() { DeleteStateOnClear = false, GrainStorageSerializer = Plain.GrainStorageSerializer });
        _stages = ActivatorUtilities.CreateInstance<MoveStages>(
            cluster.Silo, _name, MoveDirection.In, new Named<IGrainStorage>(this));
        _other = new Interrupted(StorageOf($"other-{_name}"));
        _moving = new MovingGrainStorage(_name, _other, new(this), new(this), new(this),
            states => ActivatorUtilities.CreateInstance<RaftGrainStorage>(cluster.Silo, states));
    }

    private OrleansRaftGrainStorageOptions Plain =>
        _cluster.Silo.GetOptionsByName<OrleansRaftGrainStorageOptions>("Default");

    [Theory]
    [InlineData("late")]
    [InlineData(null)]
    public async Task A_change_that_reaches_the_other_provider_after_the_import_is_not_lost(string? text)
    {
        GrainState<TextNote> state = await ReadAsync(_moving);
        await ChangeAsync(_moving, state, "early");
        _other.BeforeChange = async () =>
        {
            await _stages.BeginAsync(default);
            Assert.Equal("early", await TextAsync(_moving));
        };
        await ChangeAsync(_moving, state, text);
        Assert.Equal(text, await TextAsync(_moving));
        await ChangeAsync(_moving, state, "next");
        Assert.Equal(("next", text), (await TextAsync(_moving), await TextAsync(_other)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_ETag_of_the_other_provider_is_refused_after_a_rival_has_written(bool beforeTheMove)
    {
        await ChangeAsync(_other, new(), "first");
        GrainState<TextNote> stale = await ReadAsync(_moving);
        if (!beforeTheMove) await _stages.BeginAsync(default);
        await ChangeAsync(_moving, await ReadAsync(_moving), "rival");
        await _stages.BeginAsync(default);
        await Assert.ThrowsAsync<InconsistentStateException>(() => ChangeAsync(_moving, stale, "stale"));
        await Assert.ThrowsAsync<InconsistentStateException>(() => ChangeAsync(_moving, new(), "unread"));
        Assert.Equal("rival", await TextAsync(_moving));
    }

    [Fact]
    public async Task A_delayed_import_does_not_bring_back_a_state_that_was_deleted_after_the_move()
    {
        await ChangeAsync(_other, new(), "old");
        await _stages.BeginAsync(default);
        _other.AfterRead = async () =>
        {
            Assert.Equal("old", await TextAsync(_moving));
            await _stages.NoteComparedAsync(isComplete: true, default);
            await _stages.Rows.WriteAccountAsync(new("complete", DateTimeOffset.UnixEpoch, [], []), default);
            Assert.True(await _stages.Rows.TryFinishAsync(default));
            IGrainStorage alone = StorageOf(_name);
            await ChangeAsync(alone, await ReadAsync(alone), null);
        };
        Assert.Null(await TextAsync(_moving));
        Assert.Null(await TextAsync(_moving));
    }

    [Fact]
    public async Task A_delayed_import_does_not_undo_a_clear_that_began_before_the_move()
    {
        GrainState<TextNote> state = await ReadAsync(_moving);
        await ChangeAsync(_moving, state, "old");
        TaskCompletionSource hasRead = new(), isCleared = new();
        Task<string?>? reading = null;
        _other.BeforeChange = async () =>
        {
            await _stages.BeginAsync(default);
            _other.AfterRead = () =>
            {
                hasRead.SetResult();
                return isCleared.Task;
            };
            reading = TextAsync(_moving);
            await hasRead.Task;
        };
        await ChangeAsync(_moving, state, null);
        isCleared.SetResult();
        Assert.Null(await reading!);
    }

    [Fact]
    public async Task A_store_with_states_of_its_own_refuses_to_hide_them()
    {
        await ChangeAsync(StorageOf(_name), new(), "current");
        await Assert.ThrowsAsync<InvalidOperationException>(() => TextAsync(_moving));
    }

    [Fact]
    public async Task An_interrupted_copy_goes_on_after_its_last_page_and_reports_what_it_cannot_read()
    {
        KnownState known = FindKnown([(typeof(StringNote), typeof(TextNote), "s")], _name)[0];
        GrainId[] grains = [.. "abc".Select(key => GrainId.Create(known.GrainType, $"{key}"))];
        foreach (GrainId grain in grains[..2]) await _other.WriteStateAsync("s", grain, new GrainState<TextNote>(new()));
        await _other.WriteStateAsync("s", grains[2], new GrainState<int[]>([1]));
        await _stages.BeginAsync(default);

        await Assert.ThrowsAsync<IOException>(() => RunAsync(breaksAt: 1));
        CopyReport report = await RunAsync(breaksAt: -1);
        Assert.True(report is { Visited: 1, Copied: 1, Equal: 2, Failed: 1 }, $"{report}");
        Assert.StartsWith("The state 2: ", report.Problems[0]);

        Task<CopyReport> RunAsync(int breaksAt) => new CopyRun(_stages, _moving.Pairs, new(_name, new(), []),
            new(_stages, Plain, _other), new(), new())
            .RunAsync(after => Enumerable.Range(0, 3).Where(page => string.CompareOrdinal($"{page}", after) > 0)
                .Select(page => page == breaksAt
                    ? throw new IOException()
                    : new StatePage([new($"{page}", [(known, grains[page])], [known])], $"{page}")).ToAsyncEnumerable(),
                "test", default);
    }

    [Fact]
    public void Any_key_is_read_back_from_its_source_and_no_damaged_one_throws()
    {
        KnownState[] known = FindKnown([], "Default");
        KnownState note = Array.Find(known, state => state.Declared.GrainClass == typeof(StringNote))!;
        for (int seed = 0; seed < 2000; seed++)
        {
            var random = new Random(seed);
            byte[] id = random.GetItems<byte>([.. "/%=+u0aF"u8, 0, 0xc3, 0xff], random.Next(1, 40));
            var grain = GrainId.Create(note.GrainType, new IdSpan(id));
            byte[] redis = [.. note.GrainType.AsSpan(), (byte)'/', .. id, .. "/a/string"u8];
            Assert.Equal((seed, grain), (seed, Assert.Single(RedisSource.Describe(redis, known).Candidates).Grain));
            RedisSource.Describe(redis.AsSpan(0, random.Next(redis.Length)), known);
            AdoNetSource.Describe("", known,
                new("gnt?"[seed % 4], random.Next(2), random.Next(2),
                    seed % 3 == 0 ? null : seed % 5 == 0 ? "" : $"{seed}"), id);
            SourceKeys.AdoNetName(new string(random.GetItems<char>("`[],1a", random.Next(30))));
            string blob = $"a/string-{grain}.json", row = SourceKeys.ForTable($"{grain}");
            Assert.Equal($"{grain}", $"{Assert.Single(BlobSource.Describe(blob, known).Candidates).Grain}");
            Assert.Single(TableSource.Describe(row, "a_string", known).Candidates);
            BlobSource.Describe(blob.Remove(random.Next(blob.Length - 5), 1), known);
            TableSource.Describe(row[..random.Next(row.Length)], "a_string", known);
        }
    }

    [Fact]
    public async Task A_storage_without_kept_rows_serves_while_it_cannot_look_for_new_ones()
    {
        var time = new VirtualTime();
        var store = new InterceptedStore(_cluster.Store);
        var rows = new KeptRows(store, new RecordStore(store), _stages.Keys);
        KeptStates<StateRecord> running = Start();
        Assert.False(await running.HasAnyAsync(default));

        store.BeforeScan = () => throw new UnavailableException("The test has cut the connection.");
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.False(await running.HasAnyAsync(default));
        // A silo that has never had an answer must not take a state for missing.
        await Assert.ThrowsAsync<UnavailableException>(async () => await Start().HasAnyAsync(default));

        store.BeforeScan = () => { };
        await rows.NoteSchemeAsync(SourceKeys.Redis, default);
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.True(await running.HasAnyAsync(default));

        KeptStates<StateRecord> Start() => new(rows, SourceKeys.Of, new(time, TaskScheduler.Default, () => 0), isMoving: false);
    }

    public object? GetService(Type serviceType) => _cluster.Silo.GetService(serviceType);

    public object? GetKeyedService(Type serviceType, object? serviceKey) =>
        GetRequiredKeyedService(serviceType, serviceKey);

    public object GetRequiredKeyedService(Type serviceType, object? serviceKey) =>
        serviceType == typeof(StateStore) ? _own : serviceType == typeof(IGrainStorage) ? _moving : _stages;

    private static async Task<GrainState<TextNote>> ReadAsync(IGrainStorage storage)
    {
        var state = new GrainState<TextNote>();
        await storage.ReadStateAsync("s", Grain, state);
        return state;
    }

    private static async Task<string?> TextAsync(IGrainStorage storage) =>
        await ReadAsync(storage) is { RecordExists: true } state ? state.State!.Text : null;

    private static Task ChangeAsync(IGrainStorage storage, GrainState<TextNote> state, string? text)
    {
        state.State = new TextNote { Text = text ?? "" };
        return text is null ? storage.ClearStateAsync("s", Grain, state) : storage.WriteStateAsync("s", Grain, state);
    }

    private KnownState[] FindKnown((Type, Type, string)[] more, string provider) => KnownState.FindAll(
        _cluster.Silo.GetRequiredService<States.GrainClasses>(),
        _cluster.Silo.GetRequiredService<IServiceProviderIsKeyedService>(), more, provider);

    private StateStore StatesOf(string name, OrleansRaftGrainStorageOptions options) =>
        new(_cluster.Silo.GetRequiredService<SiloStates>(), name, options);

    private RaftGrainStorage StorageOf(string name) =>
        ActivatorUtilities.CreateInstance<RaftGrainStorage>(_cluster.Silo, StatesOf(name, Plain));

    /// <summary>Runs each step that it is given once.</summary>
    private sealed class Interrupted(IGrainStorage storage) : IGrainStorage
    {
        public Func<Task>? BeforeChange;
        public Func<Task>? AfterRead;

        public async Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
        {
            await storage.ReadStateAsync(stateName, grainId, grainState);
            await RunOnceAsync(ref AfterRead);
        }

        public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
        {
            await RunOnceAsync(ref BeforeChange);
            await storage.WriteStateAsync(stateName, grainId, grainState);
        }

        public async Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
        {
            await RunOnceAsync(ref BeforeChange);
            await storage.ClearStateAsync(stateName, grainId, grainState);
        }

        private static Task RunOnceAsync(ref Func<Task>? step) =>
            Interlocked.Exchange(ref step, null)?.Invoke() ?? Task.CompletedTask;
    }
}
