using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Migration;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Testing;
using Orleans.Storage;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Follows the manual's deployments, with data that Orleans' own providers wrote.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class MoveTests
{
    private static readonly GrainId Reminded = GrainId.Create("nobody", "1");

    private readonly Dictionary<GrainId, string?> _expected = [];
    private Action<ISiloBuilder> _deployment = _ => { };
    private InProcessTestCluster _cluster = null!;

    private IServiceProvider Silo => _cluster.Silos[^1].ServiceProvider;

    private IGrainFactory Grains => Silo.GetRequiredService<IGrainFactory>();

    private IReminderTable Reminders => Silo.GetRequiredService<IReminderTable>();

    private GrainStateMove Move => Silo.GetRequiredService<GrainStateMove>();

    [PostgresFact]
    public async Task States_of_every_kind_move_in_from_PostgreSQL_and_out_again()
    {
        await using IOtherProviders other = await PostgresProviders.StartAsync();
        await MoveInAndOutAsync(other, unclearKeys: 2);
    }

    [ProgramFact("redis-server")]
    public async Task States_of_every_kind_move_in_from_Redis_and_out_again()
    {
        await using IOtherProviders other = await RedisProviders.StartAsync();
        await MoveInAndOutAsync(other, unclearKeys: 0);
    }

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task The_move_begins_only_when_all_silos_take_part_and_active_grains_write_on()
    {
        await using IOtherProviders other = await RedisProviders.StartAsync();
        _deployment = other.AddTo;
        await using InProcessTestCluster cluster = await StartAsync(silos: 3);
        _deployment += silo => silo.MoveIntoOrleansRaft();
        foreach (InProcessSiloHandle silo in cluster.Silos.ToArray())
        {
            await WriteManyAsync();
            if (Silo.GetService<GrainStateMove>() is { } early)
            {
                Assert.False(await early.HasBegunAsync());
                await Assert.ThrowsAsync<InvalidOperationException>(() => early.CopyInAsync(other.Source));
            }
            await cluster.RestartSiloAsync(silo);
            // Until a silo has heard of the restart, it sends calls to the old address.
            await Wait.UntilAsync(() => Task.FromResult(cluster.Silos.All(KnowsAllSilos)));
            await CheckAsync();
        }
        while (!await Move.HasBegunAsync()) await WriteManyAsync();
        Task<CopyReport> copy = Move.CopyInAsync(other.Source);
        do await WriteManyAsync();
        while (!copy.IsCompleted);
        Assert.True((await copy).IsComplete, $"{await copy}");
        await CheckAsync();

        bool KnowsAllSilos(InProcessSiloHandle silo) => silo.ServiceProvider.GetRequiredService<ISiloStatusOracle>()
            .GetApproximateSiloStatuses(onlyActive: true).Keys.ToHashSet()
            .SetEquals(cluster.Silos.Select(other => other.SiloAddress));

        Task WriteManyAsync() => Task.WhenAll(Enumerable.Range(0, 30).Select(
            number => WriteAsync(Grains.GetGrain<IIntegerNote>(number), $"{Guid.NewGuid()}")));
    }

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task Values_are_unique_during_a_move_in_and_older_duplicates_are_reported()
    {
        await using IOtherProviders other = await RedisProviders.StartAsync();
        _deployment = other.AddTo;
        await using InProcessTestCluster cluster = await StartAsync(silos: 1);
        Assert.Equal("OK", await User("cold").Write(new() { Email = "same" }));
        await DeployAsync(other.AddTo,
            silo => silo.MoveIntoOrleansRaft().AddStateIndex<User>("email", user => user.Email, unique: true));
        Assert.Equal("OK", await User("first").Write(new() { Email = "same" }));
        Assert.Equal("email", await User("second").Write(new() { Email = "same" }));
        Assert.Equal("same", (await User("cold").Read())!.Email);

        await Move.CopyInAsync(other.Source);
        await Move.FinishAsync();
        await Wait.UntilAsync(async () => (await RunAsync("state indexes")).Contains("user/cold has the same value"));
    }

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task No_grain_begins_empty_when_the_move_is_taken_away_before_it_has_finished()
    {
        await using IOtherProviders other = await RedisProviders.StartAsync();
        _deployment = other.AddTo;
        await using InProcessTestCluster cluster = await StartAsync(silos: 1);
        await User("cold").Write(new() { Age = 7 });
        await DeployAsync(other.AddTo, silo => silo.MoveIntoOrleansRaft());

        // With the store's reminders, the silo would not even start.
        await DeployAsync(silo => silo.UseInMemoryReminderService());
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => User("cold").Read());
        Assert.Contains("has not finished", $"{refusal}");

        await DeployAsync(other.AddTo, silo => silo.MoveIntoOrleansRaft());
        await Move.CopyInAsync(other.Source);
        await Move.FinishAsync();
        await DeployAsync();
        Assert.Equal(7, (await User("cold").Read())!.Age);
    }

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task Expiry_and_changes_by_hand_reach_the_other_provider_during_a_move_out()
    {
        await using IOtherProviders other = await RedisProviders.StartAsync();
        await using InProcessTestCluster cluster = await StartAsync(silos: 1);
        string[] keys = ["expired", "edited", "deleted"];
        foreach (string key in keys) await User(key).Write(new() { Age = 1 });
        await DeployAsync(other.AddTo, silo => silo.MoveOutOfOrleansRaft().AddStateExpiry<User>(user => user.Life));
        Assert.Equal(3, (await Move.CopyOutAsync(StateSource.Empty)).Copied);

        Assert.Equal("OK", await RunAsync(""" state put user edited "{\"Age\":2}" """));
        Assert.Equal("OK", await RunAsync("state del user deleted"));
        await User("expired").Write(new() { Life = TimeSpan.Zero });
        await Wait.UntilAsync(async () => await User("expired").Read() is null
            && (await Move.CopyOutAsync(other.Source, new() { IsDryRun = true })).IsComplete);
        await DeployAsync(other.AddTo);
        Assert.Equal([null, 2, null], await Task.WhenAll(keys.Select(async key => (await User(key).Read())?.Age)));
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_move_out_stops_serving_once_a_silo_has_run_with_only_the_other_provider()
    {
        var other = new SharedStorage();
        await using InProcessTestCluster cluster = await StartAsync(silos: 1);
        await DeployAsync(other.AddTo, silo => silo.MoveOutOfOrleansRaft());
        (IServiceProvider old, GrainStateMove move) = (Silo, Move);
        var state = new GrainState<User>(new() { Age = 1 });
        await StorageOf(old).WriteStateAsync("user", Reminded, state);

        // A build that gives the move up still uses the store.
        await AddSiloAsync(_ => { });
        await StorageOf(old).WriteStateAsync("user", Reminded, state);

        InProcessSiloHandle leaver = await AddSiloAsync(other.AddTo);
        var newer = new GrainState<User>(new());
        await StorageOf(Silo).ReadStateAsync("user", Reminded, newer);
        newer.State!.Age = 2;
        await StorageOf(Silo).WriteStateAsync("user", Reminded, newer);
        await RequireRefusalAsync(() => StorageOf(old).ReadStateAsync("user", Reminded, state));

        await cluster.StopSiloAsync(leaver);
        await RequireRefusalAsync(() => StorageOf(old).WriteStateAsync("user", Reminded, state));
        await move.BeginAsync();
        await StorageOf(old).ReadStateAsync("user", Reminded, state);

        static IGrainStorage StorageOf(IServiceProvider silo) =>
            silo.GetRequiredKeyedService<IGrainStorage>("Default");
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_move_out_waits_for_the_manifest_of_a_new_silo_before_it_serves()
    {
        var other = new SharedStorage();
        await using InProcessTestCluster cluster = await StartAsync(silos: 1);
        await DeployAsync(other.AddTo, silo => silo.MoveOutOfOrleansRaft());
        (IServiceProvider old, GrainStateMove move) = (Silo, Move);
        SiloAddress[] added = [(await AddSiloAsync(_ => { })).SiloAddress, (await AddSiloAsync(_ => { })).SiloAddress];

        var failure = await Assert.ThrowsAsync<KeyValue.UnavailableException>(() => UseAsync(arriving: null));
        Assert.Contains("has not said yet", failure.Message);
        // One silo that has left is enough, although the other one is still unknown.
        await RequireRefusalAsync(() => UseAsync(arriving: added[0]));

        await move.BeginAsync();
        await UseAsync(arriving: null);

        Task UseAsync(SiloAddress? arriving)
        {
            var late = new LateManifest(old, added, arriving);
            var stages = ActivatorUtilities.CreateInstance<MoveStages>(old, "Default", MoveDirection.Out,
                new Extensions.Late<Grains.ManifestArrival>(late),
                new Extensions.Late<IClusterManifestProvider>(late));
            return stages.Exit.RequireStoreIsCurrentAsync(default);
        }
    }

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task A_move_out_guards_reminders_even_after_a_move_in_that_some_silos_did_not_join()
    {
        await using IOtherProviders other = await RedisProviders.StartAsync();
        _deployment = other.AddTo;
        await using InProcessTestCluster cluster = await StartAsync(silos: 1);
        await WriteAsync(Grains.GetGrain<IIntegerNote>(1), "any");
        await DeployAsync(other.AddTo, silo => silo.MoveIntoOrleansRaft());
        await Move.BeginAsync();
        CopyReport report = await Move.CopyInAsync(other.Source);
        Assert.True(report.IsComplete, $"{report}");
        await Move.FinishAsync();
        await DeployAsync(other.AddTo, silo => silo.MoveOutOfOrleansRaft());
        (IReminderTable old, GrainStateMove move) = (Reminders, Move);
        await RemindAsync("early");

        await AddSiloAsync(_ => { });
        Assert.Single((await old.ReadRows(Reminded)).Reminders);

        await AddSiloAsync(other.AddTo);
        await RemindAsync("late");

        await RequireRefusalAsync(() => old.ReadRow(Reminded, "late"));
        await RequireRefusalAsync(() => old.ReadRows(Reminded));
        await RequireRefusalAsync(() => old.RemoveRow(Reminded, "late", "any"));
        await RequireRefusalAsync(() => move.CopyOutAsync(other.Source));
    }

    private static async Task RequireRefusalAsync(Func<Task> call) => Assert.Contains(
        "Finish the deployment", (await Assert.ThrowsAsync<InvalidOperationException>(call)).Message);

    /// <summary>Starts a silo with another deployment, and waits until the first silo knows its manifest.</summary>
    private async Task<InProcessSiloHandle> AddSiloAsync(Action<ISiloBuilder> deployment)
    {
        var manifests = _cluster.Silos[0].ServiceProvider.GetRequiredService<IClusterManifestProvider>();
        _deployment = deployment;
        InProcessSiloHandle added = await _cluster.StartAdditionalSiloAsync();
        await Wait.UntilAsync(() => Task.FromResult(manifests.Current.Silos.ContainsKey(added.SiloAddress)));
        return added;
    }

    private IUserGrain User(string key) => Grains.GetGrain<IUserGrain>(key);

    private async Task<string> RunAsync(string line)
    {
        // The client of a cluster whose only silo has restarted still knows the old one.
        await _cluster.StopClusterClientAsync();
        await _cluster.InitializeClientAsync();
        return await SharedCluster.RunAsync(_cluster.Client.ServiceProvider, line);
    }

    private async Task MoveInAndOutAsync(IOtherProviders other, int unclearKeys)
    {
        _deployment = other.AddTo;
        await using InProcessTestCluster cluster = await StartAsync(silos: 1);
        var guid = Guid.Parse("f81d4fae-7dec-11d0-a765-00a0c91e6bf6");
        IAnyNote[] notes =
        [
            .. new[] { guid, Guid.Empty }.Select(key => Grains.GetGrain<IGuidNote>(key)),
            .. new[] { 0, 1, 2, 3, -1, long.MinValue }.Select(key => Grains.GetGrain<IIntegerNote>(key)),
            .. new[] { "x", "a/b+c", "\u00e9\u20ac %", "007", $"{guid:N}" }
                .Select(key => Grains.GetGrain<IStringNote>(key)),
            Grains.GetGrain<IGuidCompoundNote>(guid, "a+b"), Grains.GetGrain<IIntegerCompoundNote>(0, "x/y"),
            Grains.GetGrain<IOldStyleNote>(7),
        ];
        foreach (IAnyNote note in notes) await WriteAsync(note, $"{note.GetGrainId()}");
        await WriteAsync(Grains.GetGrain<IIntegerNote>(4), new string('x', 1_500_000));
        await Grains.GetGrain<ITransactionalNote>("t", typeof(TransactionalNote).FullName).Append("a");
        foreach (string name in new[] { "kept", "removed", "later" }) await RemindAsync(name);

        await DeployAsync(other.AddTo, silo => silo.MoveIntoOrleansRaft());
        CopyReport dry = await Move.CopyInAsync(other.Source, new() { IsDryRun = true });
        Assert.Equal((0, notes.Length + 2 - unclearKeys, unclearKeys, 3), Counts(dry, dry.Different));
        await WriteAsync(Grains.GetGrain<IIntegerNote>(1), "newer");
        await WriteAsync(Grains.GetGrain<IIntegerNote>(2), null);
        await ForgetAsync("removed");
        await Assert.ThrowsAsync<InvalidOperationException>(() => Move.FinishAsync());
        CopyReport first = await Move.CopyInAsync(other.Source);
        Assert.Equal((notes.Length, 2, unclearKeys, 3), Counts(first, first.Newer));
        Assert.True(first.IsComplete, $"{first}");
        CopyReport second = await Move.CopyInAsync(other.Source, new() { Choose = Choose });
        Assert.Equal((unclearKeys, notes.Length, 0, 3), Counts(second, second.Equal));
        await Move.FinishAsync();

        await DeployAsync();
        await CheckAsync("ab", "kept later");
        await WriteAsync(Grains.GetGrain<IIntegerNote>(-1), null);

        await DeployAsync(other.AddTo, silo => silo.MoveOutOfOrleansRaft());
        await WriteAsync(Grains.GetGrain<IStringNote>("only \u00e9/here"), "new");
        CopyReport back = await Move.CopyOutAsync(other.Source, new() { Choose = Choose });
        Assert.True(back is { IsComplete: true, Copied: 4, Reminders: 2 }, $"{back}");
        await WriteAsync(Grains.GetGrain<IIntegerNote>(3), "after the copy");
        await ForgetAsync("later");
        await RemindAsync("new");

        await DeployAsync(other.AddTo);
        await CheckAsync("abb", "kept new");
    }

    private static IEnumerable<GrainId> Choose(UnclearState state) =>
        state.Candidates.Select(id => $"{id.Key}" == "7" ? GrainId.Create(id.Type, "007") : id);

    private static (long, long, long, long) Counts(CopyReport report, long chosen) =>
        (report.Copied, chosen, report.Failed + report.Kept, report.Reminders);

    private async Task<InProcessTestCluster> StartAsync(int silos)
    {
        _cluster = SharedCluster.Build(silos, silo => _deployment(MovingCluster.Patient(silo).UseTransactions()), _ => { });
        await _cluster.DeployAsync();
        return _cluster;
    }

    private async Task DeployAsync(Action<ISiloBuilder>? providers = null, Action<ISiloBuilder>? move = null)
    {
        _deployment = providers + move ?? (_ => { });
        await _cluster.RestartSiloAsync(_cluster.Silos[0]);
        if (move is not null) await Wait.UntilAsync(() => Move.HasBegunAsync());
    }

    private Task WriteAsync(IAnyNote note, string? text) => note.Write(_expected[note.GetGrainId()] = text);

    private Task<string?> RemindAsync(string name) => Reminders.UpsertRow(new ReminderEntry
    {
        GrainId = Reminded,
        ReminderName = name,
        StartAt = DateTime.UtcNow.AddDays(20),
        Period = TimeSpan.FromDays(1),
    });

    private async Task ForgetAsync(string name) =>
        Assert.True(await Reminders.RemoveRow(Reminded, name, (await Reminders.ReadRow(Reminded, name))!.ETag!));

    private async Task CheckAsync()
    {
        foreach ((GrainId grain, string? text) in _expected)
            Assert.Equal((grain, text), (grain, await Grains.GetGrain<IAnyNote>(grain).Read()));
    }

    private async Task CheckAsync(string transactional, string reminders)
    {
        await CheckAsync();
        Assert.Equal(transactional,
            await Grains.GetGrain<ITransactionalNote>("t", typeof(TransactionalNote).FullName).Append("b"));
        Assert.Equal(reminders, string.Join(' ',
            (await Reminders.ReadRows(Reminded)).Reminders.Select(entry => entry.ReminderName).Order()));
    }

    /// <summary>Another provider that all silos reach. It keeps one state.</summary>
    private sealed class SharedStorage : IGrainStorage
    {
        private volatile object? _state;

        public void AddTo(ISiloBuilder silo) => silo.Services.AddKeyedSingleton<IGrainStorage>("Default", this);

        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
        {
            if (_state is T stored) (grainState.State, grainState.RecordExists) = (stored, true);
            return Task.CompletedTask;
        }

        public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            Task.FromResult(_state = grainState.State);

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            Task.FromResult(_state = null);
    }
}
