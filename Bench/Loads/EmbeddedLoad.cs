using Orleans.Raft.Core;
using Orleans.Raft.Embedded;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Bench;

/// <summary>A cluster of three nodes in this process. Its data is in a new directory that is removed afterwards, or in
/// storage that the caller opens.</summary>
internal sealed class EmbeddedLoad : IAsyncDisposable
{
    /// <summary>How many groups a cluster has by default.</summary>
    public const int DefaultGroups = 4;

    private const int FillCallers = 1024;

    /// <summary>The timeout is long, so that a slow call on a busy machine is measured instead of failing.</summary>
    private static readonly KvClientOptions s_client = new() { Timeout = TimeSpan.FromMinutes(1) };

    private readonly EmbeddedCluster _cluster;
    private readonly ScratchDirectory _directory;

    private EmbeddedLoad(EmbeddedCluster cluster, ScratchDirectory directory)
    {
        _cluster = cluster;
        _directory = directory;
    }

    /// <param name="openStorage">See <see cref="EmbeddedOptions.OpenStorage"/>.</param>
    public static async Task<EmbeddedLoad> StartAsync(string parentDirectory, CancellationToken cancellationToken,
        int groups = DefaultGroups, Func<NodeName, StorageContext, Task<INodeStorage>>? openStorage = null,
        StoreEngine? engine = null)
    {
        ScratchDirectory directory = ScratchDirectory.Create(parentDirectory, "embedded");
        EmbeddedCluster cluster =
            await StartClusterAsync(directory.Path, cancellationToken, groups, openStorage, engine);
        return new EmbeddedLoad(cluster, directory);
    }

    /// <summary>Starts a cluster for a measurement and waits until it serves.</summary>
    public static async Task<EmbeddedCluster> StartClusterAsync(string directory, CancellationToken cancellationToken,
        int groups = DefaultGroups, Func<NodeName, StorageContext, Task<INodeStorage>>? openStorage = null,
        StoreEngine? engine = null)
    {
        EmbeddedCluster cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions
            {
                DataDirectory = directory, Groups = groups, OpenStorage = openStorage, Client = s_client,
                Engine = engine,
            });
        await cluster.WaitForLeadersAsync(cancellationToken);
        return cluster;
    }

    /// <summary>Writes each key once, with many callers.</summary>
    public static Task FillAsync(IKeyValueStore store, int keys, Func<int, byte[]> keyOf, byte[] value,
        CancellationToken cancellationToken) => FillAsync(store, keys, keyOf, _ => value, cancellationToken);

    public static Task FillAsync(IKeyValueStore store, int keys, Func<int, byte[]> keyOf,
        Func<int, ReadOnlyMemory<byte>> valueOf, CancellationToken cancellationToken) =>
        Task.WhenAll(Enumerable.Range(0, FillCallers).Select(async caller =>
        {
            for (int number = caller; number < keys; number += FillCallers)
                await store.PutAsync(keyOf(number), valueOf(number), cancellationToken: cancellationToken);
        }));

    public Task FillAsync(LoadPlan plan, CancellationToken cancellationToken) =>
        FillAsync(_cluster.Client, plan.Keys, LoadKeys.Key, plan.CreateValue(), cancellationToken);

    public async Task<Measurement> RunAsync(LoadKind kind, LoadPlan plan, CancellationToken cancellationToken)
    {
        TimeSpan cost = await LoadRunner.CalibrateAsync(plan, cancellationToken);
        byte[] value = plan.CreateValue();
        KvClient store = _cluster.Client;
        LoadRunner.KeyOperation operation = kind == LoadKind.Put
            ? (_, key) => new ValueTask(store.PutAsync(key, value, cancellationToken: cancellationToken))
            : (_, key) => GetAsync(store, key, value.Length, kind, cancellationToken);
        return await LoadRunner.RunInProcessAsync(plan, operation, cost, cancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    private static async ValueTask GetAsync(KvClient store, byte[] key, int length, LoadKind kind,
        CancellationToken cancellationToken)
    {
        Consistency consistency = kind == LoadKind.LeaseGet ? Consistency.Lease : Consistency.Linearizable;
        ReadOnlyMemory<byte>? found =
            await store.GetAsync(key, new ReadOptions(Consistency: consistency), cancellationToken);
        if (found?.Length != length)
            throw new InvalidDataException($"A value of {length} bytes was written, but a read returned "
                + $"{found?.Length.ToString() ?? "no"} bytes.");
    }
}
