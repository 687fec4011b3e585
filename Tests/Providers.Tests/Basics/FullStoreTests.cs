using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Core.Internal;
using Orleans.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The providers on a store whose memory is full.</summary>
public sealed class FullStoreTests
{
    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_application_can_still_read_lock_and_clear(bool hasTransactionalStorage)
    {
        var cluster = new RaftTestCluster
        {
            Silos = 1,
            Configure = raft => (raft.Client, raft.Replica, raft.Engine) =
                (RaftTestCluster.Patient, raft.Replica with { MemoryLimitBytes = 16 << 20 }, StoreEngine.Memory),
            ConfigureSilo = silo => AddProviders(silo, hasTransactionalStorage),
        };
        await cluster.InitializeAsync();
        try
        {
            await UseAsync(cluster.ServicesOf(cluster.SiloNames[0]));
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    private static async Task UseAsync(IServiceProvider silo)
    {
        var grains = silo.GetRequiredService<IGrainFactory>();
        var cache = silo.GetRequiredService<IDistributedCache>();
        INoteGrain note = grains.GetGrain<INoteGrain>("a");
        IAccountGrain account = grains.GetGrain<IAccountGrain>("a");
        await note.Write([7]);
        await account.Add(5);
        await cache.SetStringAsync(
            "a", "cached", new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromHours(1) });
        await note.AsReference<IGrainManagementExtension>().DeactivateOnIdle();
        await account.AsReference<IGrainManagementExtension>().DeactivateOnIdle();
        await FillAsync(silo.GetRequiredService<IKeyValueStore>());

        Assert.Equal([7], (await note.Read()).Content);
        Assert.Equal(5, await account.Read());
        Assert.Equal(0, await grains.GetGrain<IAccountGrain>("new").Read());
        Assert.Equal("cached", await cache.GetStringAsync("a"));
        await (await silo.GetRequiredService<RaftLockProvider>().CreateLock("a").AcquireAsync()).DisposeAsync();

        Exception refused = await Assert.ThrowsAnyAsync<Exception>(() => note.Write([8]));
        Assert.Contains("memory", refused.ToString(), StringComparison.Ordinal);
        await Assert.ThrowsAnyAsync<OrleansException>(() => account.Add(1));
        await note.Clear();
    }

    private static async Task FillAsync(IKeyValueStore store)
    {
        byte[] value = new byte[32 << 10];
        int count = 0;
        await Assert.ThrowsAsync<MemoryFullException>(async () =>
        {
            for (; count < 10_000; count++) await store.PutAsync(ProviderKeys.Encode($"filler/{count}"), value);
        });
    }

    private static void AddProviders(ISiloBuilder silo, bool hasTransactionalStorage)
    {
        silo.AddOrleansRaftGrainStorageAsDefault(options => options.DeleteStateOnClear = false)
            .AddOrleansRaftGrainDirectory(ProviderCluster.DirectoryName).UseOrleansRaftReminders()
            .UseTransactions().AddOrleansRaftDistributedCache().AddOrleansRaftDistributedLocks()
            .Configure<SiloMessagingOptions>(options => options.ResponseTimeout = RaftTestCluster.Deadline);
        if (hasTransactionalStorage) silo.AddOrleansRaftTransactionalStateStorageAsDefault();
    }
}
