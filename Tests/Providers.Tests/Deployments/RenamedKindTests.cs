using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;
using Orleans.Serialization.Configuration;
using Orleans.Storage;
using static Orleans.Raft.Providers.Tests.DeploymentTests;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A build gives another name to a grain class or a provider, whatever kind of data that has.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class RenamedKindTests : IAsyncLifetime
{
    private readonly MovingCluster _cluster = new();

    private IGrainFactory Grains => _cluster.Grains;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData(typeof(BasketGrain<>), true, "the stored states 'order' of 'basket`1'")]
    [InlineData(typeof(LedgerGrain), true, "the stored states 'sums' of 'ledger'")]
    [InlineData(typeof(MovedJournal), true, "the events of the grain type 'movedjournal'")]
    [InlineData(typeof(MovedJournal), false, "Tests.MovedJournal' of the grain type 'movedjournal'")]
    [InlineData(typeof(CollectionsGrain), true, "the journals of the grain type 'collections'")]
    [InlineData(typeof(RemindedNote), true, "the reminders of the grain type 'remindednote'")]
    public async Task A_renamed_grain_class_is_refused_once_it_has_data(Type grain, bool hasEventStore, string lacked)
    {
        string type = grain.IsGenericType ? "renamed`1" : "renamed";
        await DeployAsync(Providers);
        await (grain == typeof(LedgerGrain) ? Grains.GetGrain<ILedgerGrain>("a").Rename("first", fails: false)
            : grain == typeof(MovedJournal) ? Grains.GetGrain<IMovedJournal>(1).Raise()
            : grain == typeof(CollectionsGrain) ? Grains.GetGrain<ICollectionsGrain>(Guid.NewGuid()).Add(0, 1)
            : grain == typeof(RemindedNote) ? Grains.GetGrain<IRemindedNote>("a").Write("ring")
            : Grains.GetGrain<IBasketGrain<int>>("a").Write(new("first")));

        string refusal = await RefusalAsync(Renamed(grain, type) + Providers);

        Assert.Contains(lacked, refusal);
        Assert.Contains($"add 'grain:{type}'", refusal);

        void Providers(ISiloBuilder silo)
        {
            silo.UseTransactions().AddOrleansRaftTransactionalStateStorageAsDefault().AddOrleansRaftJournalStorage();
            if (hasEventStore) silo.AddOrleansRaftEventStoreAsDefault();
            else silo.AddStateStorageBasedLogConsistencyProviderAsDefault();
        }
    }

    [Fact]
    public async Task A_renamed_grain_class_without_data_starts_beside_the_data_of_other_classes()
    {
        await DeployAsync(_ => { });
        await Grains.GetGrain<IRemindedNote>("a").Write("ring");
        await RecordAsync();

        await DeployAsync(Renamed(typeof(CustomerGrain), "renamed") + Renamed(typeof(BasketGrain<>), "renamed`1"));
    }

    [Fact]
    public async Task A_generic_grain_whose_states_lie_in_another_storage_is_refused()
    {
        await DeployAsync(silo => silo.AddOrleansRaftGrainStorage("Old"));
        await _cluster.Silo.GetRequiredKeyedService<IGrainStorage>("Old").WriteStateAsync(
            "order", Grains.GetGrain<IBasketGrain<int>>("a").GetGrainId(), new GrainState<Purchase>(new("first")));

        Assert.Contains("'basket`1' in the provider 'Default', which has none", await RefusalAsync(_ => { }));
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_class_that_is_renamed_with_the_class_of_its_state_needs_one_waiver_and_can_be_rolled_back()
    {
        Action<ISiloBuilder> old = Without(typeof(UserGrain)), next = Without(typeof(RemarkGrain));
        await DeployAsync(old);
        await Grains.GetGrain<IRemarkGrain>("a").Write();
        await RecordAsync();

        Assert.Matches(
            "lacks the states 'state' of the grain type 'remark'.*add 'grain:user'", await RefusalAsync(next));

        await AddSiloAsync(next + MovingCluster.BeginEmpty("grain:user"));
        await AddSiloAsync(next);
        await RecordAsync();
        await AddSiloAsync(old);
    }

    [Fact]
    public async Task One_refusal_names_all_renamed_classes_although_the_project_is_renamed_too()
    {
        await DeployAsync(_ => { });
        await Grains.GetGrain<IRemarkGrain>("a").Write();
        await Grains.GetGrain<IBasketGrain<int>>("a").Write(new("first"));

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => _cluster.DeployAsync(
            Renamed(typeof(RemarkGrain), "comment") + Renamed(typeof(BasketGrain<>), "bag`1")
            + (silo => RunInProduction(silo, "Market"))));

        Assert.Contains("add 'grain:bag`1,grain:comment'", refusal.Message);
    }

    [Fact]
    public async Task Silos_of_one_build_may_host_different_classes()
    {
        await DeployAsync(NotHosting(typeof(UserGrain)));
        await Grains.GetGrain<IRemarkGrain>("a").Write();
        await RecordAsync();

        await AddSiloAsync(NotHosting(typeof(RemarkGrain)));
    }

    [Fact]
    public async Task A_class_may_be_added_in_the_deployment_after_another_was_removed()
    {
        await DeployAsync(Without(typeof(UserGrain)));
        await Grains.GetGrain<IRemarkGrain>("a").Write();
        await RecordAsync();

        await DeployAsync(Without(typeof(UserGrain), typeof(RemarkGrain)));
        await DeployAsync(Without(typeof(RemarkGrain)));
    }

    [Fact]
    public async Task A_renamed_stream_provider_is_refused_but_an_added_or_removed_one_is_not()
    {
        await DeployAsync(Streams("shop"));
        await DeployAsync(Streams("shop") + Streams("news"));
        await DeployAsync(Streams("shop"));
        await DeployAsync(Streams("shop") + Streams("mail"));

        Assert.Contains("some under 'streams:shop'", await RefusalAsync(Streams("orders") + Streams("mail")));
    }

    [Fact]
    public async Task Another_service_id_is_refused_if_the_application_has_only_streams()
    {
        await DeployAsync(Streams("shop"));

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => _cluster.DeployAsync(
            Streams("shop") + (silo => silo.Services.PostConfigure<ClusterOptions>(ids => ids.ServiceId = "other"))));

        Assert.Contains("add 'service:other'", refusal.Message);
    }

    [Fact]
    public async Task A_renamed_storage_of_durable_jobs_is_refused()
    {
        await DeployAsync(silo => silo.UseOrleansRaftDurableJobs(name: "a"));
        await Grains.GetGrain<IJobGrain>(Guid.NewGuid()).Schedule(TimeSpan.FromDays(1));
        await RecordAsync();

        Assert.Matches("some under 'journals:a'.*add 'journals:b'",
            await RefusalAsync(silo => silo.UseOrleansRaftDurableJobs(name: "b")));
    }

    [Fact]
    public async Task A_failed_search_is_repeated_unless_the_build_has_served_before()
    {
        await DeployAsync(_ => { });
        var check = ActivatorUtilities.CreateInstance<RenameCheck>(
            _cluster.Silo, new Late<RenameSearch>(new StatesOutage(_cluster.Silo)));
        await Assert.ThrowsAsync<UnavailableException>(() => check.FindRefusalAsync(default));

        await _cluster.Silo.GetRequiredService<DeclaredKinds>().RecordAsync(default);

        Assert.Null(await check.FindRefusalAsync(default));
    }

    [Fact]
    public async Task A_build_on_an_empty_store_is_recorded_as_soon_as_another_one_stores_data()
    {
        await DeployAsync(_ => { });
        var job = ActivatorUtilities.CreateInstance<MemberNamesJob>(_cluster.Silo);
        await job.RunAsync(default);
        Assert.Equal(TimeSpan.FromSeconds(1), job.Pause);

        await _cluster.Silo.GetStore().PutAsync(
            $"{ProviderKeys.Prefix("events", _cluster.Silo.GetCluster().ServiceId)}other", "");
        await job.RunAsync(default);

        Assert.True(_cluster.Silo.GetRequiredService<BuildRecord>().IsStored);
        Assert.Equal(TimeSpan.FromMinutes(1), job.Pause);
    }

    [Fact]
    public async Task A_full_store_takes_the_kinds_for_which_all_writes_wait()
    {
        await DeployAsync(_ => { });
        var kinds = new DeclaredKinds(_cluster.Silo.GetRequiredService<BuildKinds>(),
            _cluster.Silo.GetRequiredService<SiloStates>(), Options.Create(_cluster.Silo.GetCluster()))
        {
            Store = new FullStore(_cluster.Silo),
        };

        await kinds.RecordAsync(default);

        Assert.NotEmpty(await kinds.ReadAsync(Consistency.Linearizable, default));
    }

    private static Action<ISiloBuilder> Streams(string name) =>
        silo => silo.AddOrleansRaftStreams(name, SharedCluster.Quick);

    private static Action<ISiloBuilder> Without(params Type[] grains) =>
        silo => silo.Services.PostConfigure<TypeManifestOptions>(
            types => types.InterfaceImplementations.ExceptWith(grains));

    private static Action<ISiloBuilder> NotHosting(Type grain) =>
        silo => silo.Services.PostConfigure<GrainTypeOptions>(types => types.Classes.Remove(grain));

    private static Action<ISiloBuilder> Renamed(Type grain, string type) =>
        silo => silo.Services.Insert(0, ServiceDescriptor.Singleton<IGrainTypeProvider>(new NewName(grain, type)));

    /// <summary>Orleans' test host names the application after its silo.</summary>
    private static void NameApplication(ISiloBuilder silo) => RunInProduction(silo, "Shop");

    private static void RunInProduction(ISiloBuilder silo, string application)
    {
        IHostEnvironment host = silo.Services.Where(service => !service.IsKeyedService)
            .Select(service => service.ImplementationInstance).OfType<IHostEnvironment>().Last();
        host.ApplicationName = application;
        host.EnvironmentName = Environments.Production;
    }




    private Task AddSiloAsync(Action<ISiloBuilder> build) => _cluster.AddSiloAsync(build + NameApplication);

    private async Task DeployAsync(Action<ISiloBuilder> build)
    {
        await _cluster.DeployAsync(build + NameApplication);
        await RecordAsync();
    }

    private Task RecordAsync() =>
        ActivatorUtilities.CreateInstance<MemberNamesJob>(_cluster.Silo).RunAsync(default);

    private async Task<string> RefusalAsync(Action<ISiloBuilder> build) =>
        (await Assert.ThrowsAnyAsync<Exception>(() => AddSiloAsync(build))).Message;

    private sealed class NewName(Type grain, string name) : IGrainTypeProvider
    {
        public bool TryGetGrainType(Type type, out GrainType grainType)
        {
            grainType = GrainType.Create(name);
            return type == grain;
        }
    }

    /// <summary>A store that has only its reserve left.</summary>
    private sealed class FullStore(IServiceProvider silo) : FakeStore(silo.GetStore())
    {
        public override Task PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value,
            ColumnFamily family = ColumnFamily.Default, CancellationToken cancellationToken = default) =>
            throw new DiskFullException("full");

        public override Task<TransactionResult> CommitAsync(
            StoreTransaction transaction, CancellationToken cancellationToken = default) => transaction.MayUseReserve
            ? Inner.CommitAsync(transaction, cancellationToken)
            : throw new DiskFullException("full");
    }

    /// <summary>A silo's services, with a store whose group of states does not answer.</summary>
    private sealed class StatesOutage(IServiceProvider silo) : FakeStore(silo.GetStore()), IServiceProvider
    {
        public object? GetService(Type serviceType) => serviceType == typeof(IKeyValueStore)
            ? this
            : ActivatorUtilities.CreateInstance(silo, serviceType, new Late<IKeyValueStore>(this));

        public override IAsyncEnumerable<KeyValueEntry> ScanAsync(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end,
            ScanOptions options = default, CancellationToken cancellationToken = default) =>
            start.Span.StartsWith(ProviderKeys.Encode(StateKind.Root))
                ? throw new UnavailableException("no replica")
                : Inner.ScanAsync(start, end, options, cancellationToken);
    }
}
