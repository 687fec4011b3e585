using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Server;
using Orleans.Storage;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Two silos that can lose replies, and the answers to commits.</summary>
public sealed class AtomicCluster : IAsyncLifetime, IAtomicQueues
{
    public const string Storage = "wallets", Streams = "wallet-events";

    private readonly InProcessTestCluster _cluster;

    public AtomicCluster() => _cluster = SharedCluster.Build(2, silo =>
    {
        silo.AddOrleansRaftGrainStorage(Storage).AddMemoryGrainStorage("foreign").AddOrleansRaftStreams(Streams, SharedCluster.Quick)
            .AddIncomingGrainCallFilter(FilterAsync);
        silo.Services.AddSingleton<IAtomicQueues>(this);
        silo.Services.AddSingleton(silo.Services).AddSingleton(services => new RecordStore(new InterceptedStore(services.GetStore())
        {
            MaxValueBytes = new StoreLimits().MaxValueBytes,
            BeforeCommit = transaction => AroundCommit.Value.Before?.Invoke(transaction),
            AfterCommit = () => AroundCommit.Value.After?.Invoke(),
        }));
    }, client => client.AddOrleansRaftStreams(Streams));

    /// <summary>Each runs at the commits of the grain call that has set it.</summary>
    public static AsyncLocal<(Action<StoreTransaction>? Before, Action? After)> AroundCommit { get; } = new();

    /// <summary>Takes the place of the next call of a grain.</summary>
    public ConcurrentDictionary<GrainId, Func<IIncomingGrainCallContext, Task>> NextCall { get; } = [];

    /// <summary>How often callers have asked each grain whether it has their calls.</summary>
    public ConcurrentDictionary<GrainId, int> Inquiries { get; } = [];

    /// <summary>These grains deny that they have any call, so their callers repeat it.</summary>
    public ConcurrentBag<GrainId> Forgetful { get; } = [];

    public IClusterClient Client => _cluster.Client;

    public IServiceProvider Silo => _cluster.Silos[0].ServiceProvider;

    public IEnumerable<IServiceProvider> Silos => _cluster.Silos.Select(silo => silo.ServiceProvider);

    public IKeyValueStore Store => Silo.GetRequiredService<IKeyValueStore>();

    public async Task InitializeAsync()
    {
        await _cluster.DeployAsync();
        // Otherwise the receipts would lie beside the state that the first wallet happens to read first.
        SiloStates states = Silo.GetRequiredService<SiloStates>();
        await states.ReceiptPlaces.FindAsync(states.KindOf(Storage, GrainType.Create("wallet"), "cash"));
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    public IWalletGrain NewWallet(bool inSilo = false) =>
        (inSilo ? Silo.GetRequiredService<IGrainFactory>() : Client).GetGrain<IWalletGrain>(ProviderCluster.NewName());

    /// <summary>Lets the grain's next call run, and then fails it as the death of its silo would.</summary>
    public void LoseNextReply(IAddressable grain) => NextCall[grain.GetGrainId()] = async call =>
    {
        await Record.ExceptionAsync(call.Invoke);
        throw new SiloUnavailableException("The test has lost the reply.");
    };

    /// <summary>What a new activation would read.</summary>
    public async Task<(int Cash, int Savings)> ReadStoredAsync(IAddressable grain) =>
        ((await ReadAsync(grain, "cash")).State!.Balance, (await ReadAsync(grain, "savings")).State!.Balance);

    /// <summary>Writes a state as a duplicate activation would.</summary>
    public async Task WriteFromOutsideAsync(IAddressable grain, int cash)
    {
        GrainState<Wallet> state = await ReadAsync(grain, "cash");
        state.State!.Balance = cash;
        await Silo.GetRequiredKeyedService<IGrainStorage>(Storage).WriteStateAsync("cash", grain.GetGrainId(), state);
    }

    /// <summary>The key below which a wallet's receipts lie.</summary>
    public string PathOf(IAddressable grain) =>
        Silo.GetRequiredService<SiloStates>().AddressOf(Storage, new StateRecord(grain.GetGrainId(), "cash")).Path;

    public async Task<VersionedValue[]> ReadReceiptsAsync(IAddressable grain)
    {
        IKeyValueStore store = Store.ForProviders();
        return await store.ScanAsync(
            KeyRange.Prefix(PathOf(grain) + "/"), new ScanOptions { Family = CallReceipt.Family })
            .Select(async (row, token) => (await store.ReadAsync(row.Key, new ReadOptions(CallReceipt.Family), token))!).ToArrayAsync();
    }

    /// <summary>Requires that calls store no receipt, unless they are so slow that their caller may repeat them.
    /// </summary>
    public async Task RequireNoReceiptAsync(IWalletGrain wallet, Func<Task> calls)
    {
        // The first atomic call and an activation take long, and would leave nothing to check.
        await NewWallet().Add(0);
        await wallet.View();
        long start = Stopwatch.GetTimestamp();
        await calls();
        if (Stopwatch.GetElapsedTime(start) < AtomicInvocation.FirstSilence)
            Assert.Empty(await ReadReceiptsAsync(wallet));
    }

    IEnumerable<AtomicEnvelope> IAtomicQueues.ListAttempts(IGrainContext grain)
    {
        Inquiries.AddOrUpdate(grain.GrainId, 1, (_, count) => count + 1);
        return Forgetful.Contains(grain.GrainId) ? [] : new ActivationQueues().ListAttempts(grain);
    }

    private async Task<GrainState<Wallet>> ReadAsync(IAddressable grain, string name)
    {
        var state = new GrainState<Wallet>();
        await Silo.GetRequiredKeyedService<IGrainStorage>(Storage).ReadStateAsync(name, grain.GetGrainId(), state);
        return state;
    }

    private Task FilterAsync(IIncomingGrainCallContext call) => NextCall.TryRemove(call.TargetId, out var next) ? next(call) : call.Invoke();
}

[CollectionDefinition(nameof(AtomicCluster))]
public sealed class SharedAtomicCluster : ICollectionFixture<AtomicCluster>;

internal static class WalletScripts
{
    public static Task DoAsync(this IWalletGrain grain, Func<WalletGrain, Task> script) => grain.Run(Add(script)).AsTask();

    public static Task DoAsync(this IWalletGrain grain, Action<WalletGrain> script) => grain.DoAsync(own =>
    {
        script(own);
        return Task.CompletedTask;
    });

    public static Task DoPlainAsync(this IWalletGrain grain, Func<WalletGrain, Task> script) => grain.RunPlain(Add(script));

    public static Guid Add(Func<WalletGrain, Task> script)
    {
        var id = Guid.NewGuid();
        WalletGrain.Scripts[id] = script;
        return id;
    }
}
