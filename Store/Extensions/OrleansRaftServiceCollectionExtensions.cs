using Medallion.Threading;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Raft.Extensions;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a cache and locks to a silo, a client, or any other host that has an <c>IKeyValueStore</c>.</summary>
public static class OrleansRaftServiceCollectionExtensions
{
    /// <summary>
    /// Registers an <see cref="IDistributedCache"/> that keeps its entries in the store, with absolute and sliding
    /// expiry. HybridCache and ASP.NET Core sessions use it. It replaces a cache that was registered before.
    /// </summary>
    public static IServiceCollection AddOrleansRaftDistributedCache(
        this IServiceCollection services, Action<OrleansRaftCacheOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddCheckedOptions(Options.Options.DefaultName, configure, options => options.Validate());
        services.AddJob<ChunkSweeper>();
        services.AddSingleton<IBufferDistributedCache>(provider => new RaftDistributedCache(provider.GetStore(),
            provider.GetRequiredService<IOptions<OrleansRaftCacheOptions>>().Value,
            provider.GetService<TimeProvider>() ?? ProviderRuntime.System.Time,
            provider.GetService<ILogger<RaftDistributedCache>>()));
        return services.AddSingleton<IDistributedCache>(
            provider => provider.GetRequiredService<IBufferDistributedCache>());
    }

    /// <summary>
    /// Registers an <see cref="IDistributedLockProvider"/> whose locks expire when their holder dies. Inject it as
    /// <see cref="RaftLockProvider"/> for fencing tokens and leader election.
    /// </summary>
    public static IServiceCollection AddOrleansRaftDistributedLocks(
        this IServiceCollection services, Action<OrleansRaftLockOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddCheckedOptions(Options.Options.DefaultName, configure, options => options.Validate());
        services.TryAddSingleton(provider => new RaftLockProvider(provider.GetStore(),
            provider.GetRequiredService<IOptions<OrleansRaftLockOptions>>().Value,
            provider.GetService<ILogger<RaftLockProvider>>()));
        return services.AddSingleton<IDistributedLockProvider>(
            provider => provider.GetRequiredService<RaftLockProvider>());
    }
}
