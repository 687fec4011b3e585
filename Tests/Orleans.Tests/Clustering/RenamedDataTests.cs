using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Internal;
using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;
using Orleans.Serialization.Configuration;
using Orleans.Storage;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Deployments that change the service id, or the name of a provider, a grain class or a state.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class RenamedDataTests : IAsyncLifetime
{
    private readonly ApplicationSilos _silos = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Fact]
    public async Task Another_service_id_is_refused_until_one_start_waives_the_data_and_the_first_id_still_has_it()
    {
        await DeployAsync(Service("one"), work: silo => silo.Draft().Type("saved"));
        Assert.Contains("add 'service:two'", await RefusalAsync(Service("two")));
        Assert.Contains("add 'service:two'", await RefusalAsync(Service("two"), beginEmpty: "service:one"));

        await DeployAsync(Service("two"), beginEmpty: "service:two");

        await DeployAsync(Service("two"));
        await DeployAsync(Service("one"), work: async silo => Assert.Equal("saved", await silo.Draft().Type("")));

        static Action<ISiloBuilder> Service(string id) => silo => silo.Configure<ClusterOptions>(
            cluster => cluster.ServiceId = id);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_renamed_stream_provider_is_refused_on_a_silo_without_the_other_providers(bool isStoreFirst)
    {
        IHost first = await StartAsync("shop");
        await ActivatorUtilities.CreateInstance<MemberNamesJob>(first.Services).RunAsync(default);
        await _silos.StopAsync(first);

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => StartAsync("orders"));

        Assert.Contains("some under 'streams:shop'", refusal.Message);

        Task<IHost> StartAsync(string streams) => _silos.StartAsync("a", parts: silo =>
        {
            if (isStoreFirst) silo.AddOrleansRaftStore();
            silo.AddOrleansRaftStreams(streams, options => options.Queues = 1).AddMemoryGrainStorage("PubSubStore")
                .AddOrleansRaftStore().UseOrleansRaftClustering();
        });
    }

    [Fact]
    public async Task A_state_that_lies_only_in_another_storage_is_refused_but_a_removed_storage_is_not()
    {
        Action<ISiloBuilder> withOld = silo => silo.AddOrleansRaftGrainStorage("Old");
        await DeployAsync(withOld, work: silo => WriteAsync(silo, "removed"));
        await DeployAsync(_ => { });
        // This stands for a build whose grain names the storage 'Old'.
        await DeployAsync(withOld, work: silo => WriteAsync(silo, "draft"));

        Assert.Contains("the states 'draft' of the grain type 'draft' in the provider 'Default', which has none, but "
            + "the store has some under 'Old'", await RefusalAsync(_ => { }));

        await DeployAsync(_ => { }, beginEmpty: "Default");
        await DeployAsync(_ => { });

        static Task WriteAsync(IHost silo, string state) => silo.Services.GetRequiredKeyedService<IGrainStorage>("Old")
            .WriteStateAsync(state, silo.Draft().GetGrainId(), new GrainState<List<string>>(["saved"]));
    }

    [Fact]
    public async Task A_renamed_grain_class_is_refused_until_one_start_waives_its_states()
    {
        // Both classes have one state, which is a list of strings, so the one stands for the other with a new name.
        await DeployAsync(Without<AlarmGrain>, work: SaveDraftAsync);

        for (int start = 0; start < 2; start++)
        {
            Assert.Matches(@"\[GrainType\(""draft""\).*\[DefaultGrainType\(""draft""\).*add 'grain:alarm'",
                await RefusalAsync(Without<DraftGrain>));
        }

        await DeployAsync(Without<DraftGrain>, beginEmpty: "grain:alarm");
        await DeployAsync(Without<DraftGrain>);
        await DeployAsync(Without<AlarmGrain>, work: async silo => Assert.Equal("saved", await silo.Draft().Type("")));
    }

    [Fact]
    public async Task A_rename_is_refused_also_if_the_earlier_build_stopped_right_after_its_first_write()
    {
        await DeployAsync(Without<AlarmGrain>, work: SaveDraftAsync);

        Assert.Contains("add 'grain:alarm'", await RefusalAsync(Without<DraftGrain>));
    }

    [Fact]
    public async Task Another_application_that_first_starts_alone_must_say_that_it_is_no_renamed_project()
    {
        await DeployAsync(Without<AlarmGrain>, work: SaveDraftAsync);

        Assert.Contains("add 'grain:alarm'", await RefusalAsync(Other));

        await DeployAsync(Other, beginEmpty: "grain:alarm");
        await DeployAsync(Other);
        await DeployAsync(Without<AlarmGrain>, work: async silo => Assert.Equal("saved", await silo.Draft().Type("")));

        static void Other(ISiloBuilder silo)
        {
            Without<DraftGrain>(silo);
            silo.Services.AddSingleton<IHostEnvironment>(
                new HostingEnvironment { ApplicationName = "Other", EnvironmentName = Environments.Production });
        }
    }

    [Fact]
    public async Task A_rollback_from_a_build_that_added_a_grain_class_with_the_same_class_of_states_starts()
    {
        await DeployAsync(_ => { }, work: SaveDraftAsync);

        await DeployAsync(Without<DraftGrain>, work: async silo => Assert.Null(
            await silo.Get<RenameCheck>().FindRefusalAsync(default)));
    }

    [Fact]
    public async Task A_renamed_provider_of_transactional_states_is_refused()
    {
        await DeployAsync(Transactional("Default"),
            work: silo => silo.Get<IGrainFactory>().GetGrain<IAccountGrain>("a").Add(1));
        await DeployAsync(Transactional("Default") + Transactional("Added"));
        // This stands for a build whose grain names the provider 'Old'.
        await DeployAsync(Transactional("Default"), work: async silo =>
        {
            KeyValueEntry row = await silo.Store().ScanAsync(KeysOf(silo, "Default").All).SingleAsync();
            await silo.Store().DeleteAsync(row.Key);
            await silo.Store().PutAsync(KeysOf(silo, "Old").Of(AccountOf(silo), "balance").AsMemory(), row.Value);
        });

        Assert.Contains("add 'transactional:Default'", await RefusalAsync(Transactional("Default")));
    }

    [Theory]
    [InlineData(false, "balance")]
    [InlineData(true, "bonus")]
    public async Task A_rollback_from_a_build_that_gave_a_grain_a_state_in_a_new_provider_starts(
        bool isAccount, string state)
    {
        await DeployAsync(Transactional("Default") + Transactional("ledger"), work: silo =>
        {
            GrainId grain = isAccount ? AccountOf(silo) : silo.Draft().GetGrainId();
            return silo.Store().PutAsync(KeysOf(silo, "ledger").Of(grain, state).AsMemory(), "1"u8.ToArray());
        });

        await DeployAsync(Transactional("Default"), work: async silo =>
            Assert.Equal(1, await silo.Get<IGrainFactory>().GetGrain<IAccountGrain>("a").Add(1)));
    }

    [Fact]
    public Task Evidence_that_the_store_cannot_confirm_fails_the_check_until_it_can() => DeployAsync(
        silo => silo.AddOrleansRaftGrainStorage("Old"), work: async silo =>
        {
            await silo.Services.GetRequiredKeyedService<IGrainStorage>("Old")
                .WriteStateAsync("draft", silo.Draft().GetGrainId(), new GrainState<List<string>>(["saved"]));
            var outage = new Outage(silo);
            var check = ActivatorUtilities.CreateInstance<RenameCheck>(silo.Services, new Late<RenameSearch>(outage));
            await Assert.ThrowsAsync<UnavailableException>(() => check.FindRefusalAsync(default));

            outage.HasEnded = true;

            Assert.Contains("some under 'Old'", await check.FindRefusalAsync(default));
        });

    private static void Without<TGrain>(ISiloBuilder silo) =>
        silo.Services.PostConfigure<TypeManifestOptions>(
            types => types.InterfaceImplementations.Remove(typeof(TGrain)));

    private static Task SaveDraftAsync(IHost silo) => silo.Services.GetRequiredKeyedService<IGrainStorage>("Default")
        .WriteStateAsync("draft", silo.Draft().GetGrainId(), new GrainState<List<string>>(["saved"]));

    private static Action<ISiloBuilder> Transactional(string name) =>
        silo => silo.UseTransactions().AddOrleansRaftTransactionalStateStorage(name);

    private static GrainKeys KeysOf(IHost silo, string provider) =>
        new("transactional", silo.Services.GetCluster().ServiceId, provider);

    private static GrainId AccountOf(IHost silo) => silo.Get<IGrainFactory>().GetGrain<IAccountGrain>("a").GetGrainId();

    private async Task DeployAsync(
        Action<ISiloBuilder> build, string? beginEmpty = null, Func<IHost, Task>? work = null)
    {
        IHost silo = await _silos.StartAsync(
            "a", options => options.BeginEmpty = beginEmpty,
            builder => build(builder.UseOrleansRaft().AddOrleansRaftGrainDirectory(NoteGrain.DirectoryName)));
        if (work is not null) await work(silo);
        await _silos.StopAsync(silo);
    }

    private async Task<string> RefusalAsync(Action<ISiloBuilder> build, string? beginEmpty = null) =>
        (await Assert.ThrowsAsync<OrleansConfigurationException>(() => DeployAsync(build, beginEmpty))).Message;

    /// <summary>A silo's services, with a store that answers only stale scans.</summary>
    private sealed class Outage(IHost silo) : FakeStore(silo.Store()), IServiceProvider
    {
        public bool HasEnded { get; set; }

        public object? GetService(Type serviceType) => serviceType == typeof(IKeyValueStore)
            ? this
            : ActivatorUtilities.CreateInstance(silo.Services, serviceType, new Late<IKeyValueStore>(this));

        public override IAsyncEnumerable<KeyValueEntry> ScanAsync(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end,
            ScanOptions options = default, CancellationToken cancellationToken = default) =>
            HasEnded || options.Consistency == Consistency.Stale
                ? Inner.ScanAsync(start, end, options, cancellationToken)
                : throw new UnavailableException("no majority");
    }
}
