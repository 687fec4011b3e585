using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Client;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Hosting;

/// <summary>Adds services of the client library that need no Orleans client in the application's host.</summary>
public static class OrleansRaftClientServiceExtensions
{
    /// <summary>
    /// Registers <see cref="IKeyValueStore"/> for a store in another cluster, in a host that is a silo or a client of
    /// its own cluster. The host's start waits until the store's client has connected.
    /// </summary>
    /// <param name="settings">A section with a client's settings, such as <c>Seeds</c> and <c>Token</c>, and with
    /// <c>ClusterId</c> unless that is <c>orleans-raft</c>.</param>
    /// <param name="name">Makes the store a keyed service. A host that has another store needs this.</param>
    /// <param name="configure">Changes the Orleans client that calls the store.</param>
    /// <exception cref="OrleansConfigurationException">Nothing says where the store is.</exception>
    public static IServiceCollection AddOrleansRaftRemoteStore(this IServiceCollection services,
        IConfiguration settings, string? name = null, Action<IClientBuilder>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(settings);
        // The client would fall back to a silo on this machine, which is probably the caller's own.
        if (configure is null && !settings.GetSection("Seeds").Exists())
        {
            string key = settings is IConfigurationSection section ? $"{section.Path}:Seeds" : "Seeds";
            throw Refuse($"The setting {key} is missing. List the seeds of the remote store there.");
        }

        object own = new();
        services.AddKeyedSingleton(own, (provider, _) =>
        {
            RequireOnlyStore(services, name);
            return new RemoteStore(settings, configure, provider.GetRequiredService<ILoggerFactory>());
        });
        services.AddSingleton<IHostedService>(provider => provider.GetRequiredKeyedService<RemoteStore>(own));
        return name is null
            ? services.AddSingleton(StoreOf)
            : services.AddKeyedSingleton(name, (provider, _) => StoreOf(provider));

        IKeyValueStore StoreOf(IServiceProvider provider) => provider.GetRequiredKeyedService<RemoteStore>(own).Store;
    }

    /// <summary>
    /// Adds the check <c>orleans-raft-client</c>, which fails while this client cannot read from the store: no gateway
    /// answers, its token is refused, or the first group has no majority.
    /// </summary>
    /// <param name="store">The name of a remote store, which is appended to the check's name. Default: the host's
    /// <see cref="IKeyValueStore"/>.</param>
    /// <param name="failureStatus">Default: <see cref="HealthStatus.Unhealthy"/>.</param>
    /// <param name="tags">Default: <c>ready</c>.</param>
    public static IHealthChecksBuilder AddOrleansRaftClientCheck(this IHealthChecksBuilder builder,
        string? store = null, HealthStatus? failureStatus = null, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        string name = store is null ? "orleans-raft-client" : $"orleans-raft-client-{store}";
        return builder.Add(new HealthCheckRegistration(name, CreateCheck, failureStatus, tags ?? ["ready"]));

        IHealthCheck CreateCheck(IServiceProvider services) => new ClientHealthCheck(store is null
            ? services.GetRequiredService<IKeyValueStore>()
            : services.GetRequiredKeyedService<IKeyValueStore>(store));
    }

    /// <summary>Otherwise the order of two calls would decide which cluster gets the application's data.</summary>
    private static void RequireOnlyStore(IServiceCollection services, string? name)
    {
        int stores = services.Count(
            service => service.ServiceType == typeof(IKeyValueStore) && Equals(service.ServiceKey, name));
        if (stores > 1)
            throw Refuse("This host has two stores under one name. Give AddOrleansRaftRemoteStore a name of its own, "
                + "and inject that store with [FromKeyedServices].");
    }

    private static Exception Refuse(string reason) => RefusalExit.OfClient(new OrleansConfigurationException(reason));
}
