using System.Runtime.ExceptionServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Server;
using Orleans.Runtime.Placement;
using Orleans.Streams;
using Orleans.Streams.Filtering;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

public enum SiloBuild
{
    Whole,

    /// <summary>Can lose commits and their answers, and tells no silo of staged reminders.</summary>
    Faulty,

    /// <summary>Has no history, feed or index.</summary>
    Lean,
}

/// <summary>One silo of each <see cref="SiloBuild"/>.</summary>
public sealed class RecordingCluster : IAsyncLifetime
{
    public const string Streams = "shop", Filtered = "filtered", Second = "second", Foreign = "foreign";

    private readonly InProcessTestCluster _cluster;
    private int _silos;

    public RecordingCluster() => _cluster = SharedCluster.Build(3,
        silo => Configure(silo, (SiloBuild)(Interlocked.Increment(ref _silos) - 1)),
        client => client.AddOrleansRaftStreams(Streams).AddOrleansRaftStreams(Filtered));

    /// <summary>On the faulty silo, each runs at the commits of states that the setter's own call makes.</summary>
    public static AsyncLocal<(Action? Before, Action? After)> AroundCommit { get; } = new();

    public IClusterClient Client => _cluster.Client;

    public IKeyValueStore Store => Silo().GetRequiredService<IKeyValueStore>().ForProviders();

    internal StateRows Rows => Silo().GetRequiredService<SiloStates>().Rows;

    public static ISiloBuilder AddStreams(ISiloBuilder silo) => silo.AddOrleansRaftStreams(Streams, SharedCluster.Quick);

    public async Task InitializeAsync()
    {
        await _cluster.DeployAsync();
        // The lean silo records only what another silo has registered.
        await (await NewGrainAsync()).WriteAsync("first");
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    public IServiceProvider Silo(SiloBuild build = SiloBuild.Whole) =>
        _cluster.Silos.Select(silo => silo.ServiceProvider).Single(silo => silo.GetRequiredService<Marker>().Build == build);

    public IGrainStates States(bool onClient = false) => (onClient ? Client.ServiceProvider : Silo()).GetRequiredService<IGrainStates>();

    /// <summary>Activates a grain on a silo.</summary>
    public async Task<IPurchaseGrain> NewGrainAsync(SiloBuild build = SiloBuild.Whole, string keyEnd = "")
    {
        var grain = Silo(build).GetRequiredService<IGrainFactory>().GetGrain<IPurchaseGrain>(ProviderCluster.NewName() + keyEnd);
        RequestContext.Set(IPlacementDirector.PlacementHintKey, AddressOf(build));
        Assert.Equal(AddressOf(build), await grain.GetAsync(own => Task.FromResult(own.GrainContext.Address.SiloAddress)));
        return grain;
    }

    public async Task MigrateAsync(IPurchaseGrain grain, SiloBuild to)
    {
        await grain.DoAsync(own =>
        {
            RequestContext.Set(IPlacementDirector.PlacementHintKey, AddressOf(to));
            ((IGrainBase)own).MigrateOnIdle();
            return Task.CompletedTask;
        });
        await Wait.UntilAsync(() => grain.GetAsync(own => Task.FromResult(AddressOf(to).Equals(own.GrainContext.Address.SiloAddress))));
    }

    internal StateAddress AddressOf(IAddressable grain, string state = "order") =>
        Silo().GetRequiredService<SiloStates>().AddressOf("Default", new StateRecord(grain.GetGrainId(), state));

    private static void Configure(ISiloBuilder silo, SiloBuild build)
    {
        MovingCluster.Patient(AddStreams(silo)).AddOrleansRaftGrainStorage(Second).AddMemoryGrainStorage(Foreign)
            .Configure<ReminderOptions>(options => options.MinimumReminderPeriod = TimeSpan.FromMilliseconds(50))
            .AddOrleansRaftStreams(Filtered, SharedCluster.Quick).AddStreamFilter<RefusingFilter>(Filtered)
            .AddStateExpiry<Purchase>(order => order.Life).Services.AddSingleton(new Marker(build));
        if (build == SiloBuild.Lean) return;
        silo.AddStateHistory<Purchase>(TimeSpan.FromDays(1)).AddStateFeed<Purchase>(Streams)
            .AddStateHistory<Blip>(TimeSpan.FromSeconds(1))
            .AddStateIndex<NameClaim>("name", claim => claim.Name, unique: true).AddStateFeed<NameClaim>(Filtered, "claims")
            .AddStateIndex<Score>("points", score => (score.League, score.Points)).AddStateIndex<Score>("badge", score => score.Badges);
        if (build != SiloBuild.Faulty) return;
        silo.Services.Remove(silo.Services.Single(service => !service.IsKeyedService && service.ImplementationType == typeof(ReminderNoticeJob)));
        silo.Services.AddSingleton(services => new RecordStore(new InterceptedStore(services.GetStore())
        {
            MaxValueBytes = new StoreLimits().MaxValueBytes,
            BeforeCommit = _ => AroundCommit.Value.Before?.Invoke(),
            AfterCommit = () => AroundCommit.Value.After?.Invoke(),
        }));
    }

    private SiloAddress AddressOf(SiloBuild build) => Silo(build).GetRequiredService<ILocalSiloDetails>().SiloAddress;

    private sealed record Marker(SiloBuild Build);

    private sealed class RefusingFilter : IStreamFilter
    {
        public bool ShouldDeliver(StreamId streamId, object item, string? filterData) => false;
    }
}

[CollectionDefinition(nameof(RecordingCluster))]
public sealed class SharedRecordingCluster : ICollectionFixture<RecordingCluster>;

internal static class PurchaseScripts
{
    /// <summary>Runs code in a call of the grain. Its exception reaches the caller as it is, and does not end the activation.</summary>
    public static async Task DoAsync(this IPurchaseGrain grain, Func<PurchaseGrain, Task> script)
    {
        (Guid id, Exception? failure) = (Guid.NewGuid(), null);
        PurchaseGrain.Scripts[id] = async own => failure = await Record.ExceptionAsync(() => script(own));
        await grain.Run(id);
        PurchaseGrain.Scripts.TryRemove(id, out _);
        if (failure is not null) ExceptionDispatchInfo.Throw(failure);
    }

    public static async Task<T> GetAsync<T>(this IPurchaseGrain grain, Func<PurchaseGrain, Task<T>> script)
    {
        T result = default!;
        await grain.DoAsync(async own => result = await script(own));
        return result;
    }

    /// <summary>Writes the order, or clears it for null.</summary>
    /// <returns>Its new version.</returns>
    public static Task<long> WriteAsync(this IPurchaseGrain grain, string? text, TimeSpan? life = null) => grain.GetAsync(async own =>
    {
        own.Order.State = new(text, life);
        await (text is null ? own.Order.ClearStateAsync() : own.Order.WriteStateAsync());
        return RecordVersion.Parse(own.Order.Etag).Number;
    });

    /// <summary>Reads another state of the grain, and writes it.</summary>
    public static Task PutAsync<T>(this IPurchaseGrain grain, string name, T value) => grain.DoAsync(async own =>
    {
        var state = await own.OpenAsync<T>(name);
        state.State = value;
        await state.WriteStateAsync();
    });

    public static Task<(string? Order, string? Audit, string Reminders)> ReadStoredAsync(this IPurchaseGrain grain) =>
        grain.GetAsync(own => own.ReadStoredAsync());

    public static int TicksOf(this IPurchaseGrain grain, string reminder) => PurchaseGrain.Ticks.GetValueOrDefault((grain.GetGrainId(), reminder));

    public static Task WaitForTicksAsync(this IPurchaseGrain grain, string reminder, int count = 1) =>
        Wait.UntilAsync(() => Task.FromResult(grain.TicksOf(reminder) >= count));
}
