using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Server;

namespace Orleans.Hosting;

/// <summary>Lets an Orleans cluster run on its silos' own disks, without a database.</summary>
public static class OrleansRaftHostingExtensions
{
    /// <summary>
    /// Adds clustering, the key-value store, the grain storages <c>Default</c> and <c>PubSubStore</c>, reminders, the
    /// grain directory and health checks.
    /// With no setting the silo runs alone and keeps its data in <c>./data</c>. For several hosts, list three of them
    /// in the setting <c>OrleansRaft:Seeds</c>. A provider that the application adds, before or after this call,
    /// takes the place of ours.
    /// </summary>
    /// <param name="configure">Overrides the values from the configuration section <c>OrleansRaft</c>.</param>
    public static ISiloBuilder UseOrleansRaft(this ISiloBuilder builder,
        Action<OrleansRaftSiloOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (!builder.Services.Has<IMembershipTable>()) builder.UseOrleansRaftClustering();
        return builder.AddOrleansRaftStore(configure).AddMissingProviders();
    }

    /// <summary>
    /// Keeps Orleans' membership table on the silos that <c>OrleansRaft:Seeds</c> lists. The silo gets a stable name,
    /// and does not start if a running silo has that name.
    /// </summary>
    /// <param name="configure">Overrides the values from the configuration section <c>OrleansRaft</c>.</param>
    public static ISiloBuilder UseOrleansRaftClustering(this ISiloBuilder builder,
        Action<OrleansRaftSiloOptions>? configure = null)
    {
        AddOptions(builder, configure).Services.AddSeedClustering();
        return builder.Configure<ClusterOptions>(SeedConfiguration.NameCluster);
    }

    /// <summary>
    /// Makes the silo a node of the key-value store, with any kind of clustering, and registers <c>IKeyValueStore</c>
    /// and health checks. The silo's start waits until the store serves. While the store is first deployed to a running
    /// cluster, a silo that has none of its providers starts without it.
    /// </summary>
    /// <param name="configure">Overrides the values from the configuration section <c>OrleansRaft</c>.</param>
    public static ISiloBuilder AddOrleansRaftStore(this ISiloBuilder builder,
        Action<OrleansRaftSiloOptions>? configure = null)
    {
        AddOptions(builder, configure).AddApplicationStore();
        ProviderServices.RequireStoreForStreams(builder);
        return builder;
    }

    /// <summary>
    /// Sets TLS options and access rules. The other methods of this class already apply the values from the
    /// configuration. Call this method only to set them in code, or if the silo calls only <c>AddOrleansRaft</c>.
    /// </summary>
    /// <param name="configure">Overrides the values from the configuration section <c>OrleansRaft</c>.</param>
    public static ISiloBuilder UseOrleansRaftSecurity(this ISiloBuilder builder,
        Action<OrleansRaftSiloSecurityOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.AddSecurity();
        return configure is null ? builder : builder.Configure(configure);
    }

    private static ISiloBuilder AddOptions(ISiloBuilder builder, Action<OrleansRaftSiloOptions>? configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        StartRefusal.AddTo(builder.Services);
        builder.ReadSiloOptions();
        if (configure is not null) builder.Services.Configure(configure);
        return builder;
    }
}
