using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;

namespace Orleans.Raft.Providers.Tests;

/// <summary>What a deployment makes of the staged calls that the earlier build has left.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class WaitingCallTests : IAsyncLifetime
{
    private readonly MovingCluster _cluster = new();

    private IParcelGrain Parcel => _cluster.Grains.GetGrain<IParcelGrain>("a");

    public Task InitializeAsync() => _cluster.DeployAsync(Build(isOpen: false));

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_build_without_the_class_is_refused_until_the_next_one_has_delivered_the_call()
    {
        await _cluster.Grains.GetGrain<IPostOfficeGrain>("a").Send("a", new("fragile"));
        TypeHistories histories = _cluster.Silo.GetRequiredService<TypeRecorder>().Histories;
        using (SharedRows stored = await histories.ReadAllAsync(default))
            Assert.Contains(stored.DescribedTypes, row => row is { Format: StoredFormat.Binary, Type: "parcel-label" });
        IStockGrain withoutState = _cluster.Grains.GetGrain<IStockGrain>("a");
        await PutLetterAsync(new(new("t", "k"), SiloCalls.NameOf(withoutState.GetGrainId()), new("I.Take", [])));
        // If the refused silo had joined the store, the first one would lack a majority after its restart.
        Action<ISiloBuilder> without = Build(isOpen: true) + (silo => silo.Services
            .PostConfigure<OrleansRaftSiloOptions>(options => options.StoresData = false)
            .PostConfigure<TypeManifestOptions>(types => types.InterfaceImplementations
                .ExceptWith([typeof(ParcelGrain), typeof(StockGrain)])));
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => _cluster.AddSiloAsync(without));
        Assert.Contains("no grain class of the type 'parcel', for IParcelGrain.Label", refusal.Message);
        Assert.Contains("no grain class of the type 'stock', for I.Take", refusal.Message);
        Assert.Equal("(1 dead letters deleted)", await _cluster.RunAsync("calls discard all"));

        await _cluster.DeployAsync(Build(isOpen: true));
        await Wait.UntilAsync(async () => await _cluster.RunAsync("calls") == "(0 waiting calls)");
        Assert.Equal(["fragile"], await Parcel.Read());
        await _cluster.Silo.GetRequiredService<CallCheck>().CheckStartAsync(default);
    }

    [Fact]
    public async Task A_method_that_is_gone_or_not_atomic_or_of_another_class_is_named()
    {
        IServiceProvider silo = _cluster.Silo;
        GrainName parcel = SiloCalls.NameOf(Parcel.GetGrainId());
        CallBody good = Capture(Parcel, other => other.Label(new("a")));
        CallBody ofOtherClass = Capture(_cluster.Grains.GetGrain<IStockGrain>("a"), other => other.Take("a"));
        var plain = new CallBody("I.Plain", silo.GetRequiredService<Serializer>().SerializeToArray<object>("no call"));
        var gone = new CallBody("I.Gone", [.. good.Request]);
        gone.Request[gone.Request.AsSpan().IndexOf("label-it"u8)]++;

        Assert.Null(await CheckAsync(new(parcel, parcel, good)));
        Assert.Null(await CheckAsync(new(parcel, new("of-another-application", "a"), gone)));
        Assert.Contains("cannot read the staged call of I.Gone", await CheckAsync(new(parcel, parcel, gone)));
        Assert.Contains("I.Plain has no [Atomic]", await CheckAsync(new(parcel, parcel, good) { IfRefused = plain }));
        Assert.Contains("lacks IStockGrain.Take", await CheckAsync(new(parcel, parcel, ofOtherClass)));
        IConfiguration accepting = new ConfigurationBuilder()
            .AddCommandLine([$"--{TypeComparison.Setting}={CallCheck.Acceptance}"]).Build();
        await ActivatorUtilities.CreateInstance<CallCheck>(silo, accepting).CheckStartAsync(default);

        CallBody Capture<T>(T target, Func<T, Task> call) =>
            silo.GetRequiredService<CallCapture>().Capture(Parcel.GetGrainId(), target, call).Call.Body;

        async Task<string?> CheckAsync(StagedCall call)
        {
            await PutLetterAsync(call);
            Task check = silo.GetRequiredService<CallCheck>().CheckStartAsync(default);
            return (await Record.ExceptionAsync(() => check))?.Message;
        }
    }

    /// <summary>Replaces the letter of an earlier call.</summary>
    private Task PutLetterAsync(StagedCall call)
    {
        byte[] key = ProviderKeys.Encode(_cluster.Silo.GetRequiredService<SiloCalls>().Keys.DeadLetters + call.Id);
        call = call with { StagedAt = DateTimeOffset.UnixEpoch };
        return _cluster.Silo.GetStore().PutAsync(key, new DeadCall(call, call.StagedAt, new("E", "why")).Encode());
    }

    private static Action<ISiloBuilder> Build(bool isOpen) => silo =>
    {
        // Orleans' test host names the application after its silo.
        silo.Services.Where(service => !service.IsKeyedService).Select(service => service.ImplementationInstance)
            .OfType<IHostEnvironment>().Last().ApplicationName = "Post";
        silo.AddParcels(isOpen);
    };
}

internal static class Parcels
{
    public const string Storage = "parcels";

    public static ISiloBuilder AddParcels(this ISiloBuilder silo, bool isOpen) => silo
        .AddOrleansRaftGrainStorage(Storage).ConfigureServices(all => all.AddSingleton(new ParcelDesk(isOpen)));
}

/// <summary>While the desk is closed, the label "fragile" meets an outage.</summary>
public sealed record ParcelDesk(bool IsOpen)
{
    /// <summary>The id of the call that has brought each label.</summary>
    public ConcurrentDictionary<string, string?> CallIds { get; } = [];
}

[GenerateSerializer, Alias("parcel-label")]
public sealed record ParcelLabel([property: Id(0)] string Text);

public interface IPostOfficeGrain : IGrainWithStringKey
{
    [Atomic]
    Task Send(string parcel, ParcelLabel label);
}

public sealed class PostOfficeGrain : Grain, IPostOfficeGrain
{
    public Task Send(string parcel, ParcelLabel label)
    {
        this.StageCall(GrainFactory.GetGrain<IParcelGrain>(parcel), other => other.Label(label));
        return Task.CompletedTask;
    }
}

public interface IParcelGrain : IGrainWithStringKey
{
    [Atomic, Alias("label-it")]
    Task Label(ParcelLabel label);

    Task<string[]> Read();
}

/// <summary>Its storage exists only in these tests, so that other silos have no reason to refuse it.</summary>
[GrainType("parcel")]
public sealed class ParcelGrain(
    [PersistentState("labels", Parcels.Storage)] IPersistentState<List<string>> labels, ParcelDesk desk)
    : Grain, IParcelGrain
{
    public Task Label(ParcelLabel label)
    {
        labels.State.Add(label.Text);
        desk.CallIds[label.Text] = AtomicCall.Id;
        return desk.IsOpen || label.Text != "fragile" ? Task.CompletedTask : throw new TimeoutException();
    }

    public Task<string[]> Read() => Task.FromResult(labels.State.ToArray());
}
