using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Raft.Client;
using Orleans.Raft.Common;

namespace Orleans.Hosting;

/// <summary>Connects an Orleans client to silos that find each other through seeds.</summary>
public static class OrleansRaftClientHostingExtensions
{
    /// <summary>Finds the cluster's silos through its seeds, and registers <c>IKeyValueStore</c> and
    /// <c>IClusterAdministration</c>.</summary>
    /// <param name="seeds">
    /// Hosts separated by commas, such as <c>host-a,host-b:11110</c>. Only one of them needs to answer. Default: the
    /// setting <c>OrleansRaft:Seeds</c>, or else this machine.
    /// </param>
    /// <param name="configure">Changes the timeouts and limits of the store's client.</param>
    /// <exception cref="ArgumentException">A host or its port is invalid.</exception>
    public static IClientBuilder UseOrleansRaft(this IClientBuilder builder, string? seeds = null,
        Action<OrleansRaftClientOptions>? configure = null) =>
        builder.UseOrleansRaftClustering(seeds).AddOrleansRaftClient(configure);

    /// <summary>Finds the cluster's silos through its seeds, without adding the store's client.</summary>
    /// <param name="seeds">
    /// Hosts separated by commas, such as <c>host-a,host-b:11110</c>. Only one of them needs to answer. Default: the
    /// setting <c>OrleansRaft:Seeds</c>, or else this machine.
    /// </param>
    /// <exception cref="ArgumentException">A host or its port is invalid.</exception>
    public static IClientBuilder UseOrleansRaftClustering(this IClientBuilder builder, string? seeds = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        HostAddress[] list = HostAddress.ParseSeeds(
            seeds ?? builder.Configuration.GetSection("OrleansRaft:Seeds").ReadList() ?? LocalSeed(builder));
        builder.Services.Configure<ClusterOptions>(SeedConfiguration.NameCluster);
        builder.Services.AddSingleton<IGatewayListProvider>(services => new SeedGatewayList(
            services.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId, list,
            services.GetRequiredService<IOptions<GatewayOptions>>().Value.GatewayListRefreshPeriod,
            tls: services.GetRequiredService<ClientSecurity>().Tls)
        {
            Logger = services.GetRequiredService<ILogger<SeedGatewayList>>(),
        });
        return builder.UseOrleansRaftSecurity();
    }

    /// <summary>
    /// Sets the client's TLS options and token. Call this only to set them in code: the library's other methods already
    /// apply the values from the configuration.
    /// </summary>
    /// <param name="configure">Overrides the values from the configuration section <c>OrleansRaft</c>.</param>
    public static IClientBuilder UseOrleansRaftSecurity(this IClientBuilder builder,
        Action<OrleansRaftClientSecurityOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        IServiceCollection services = builder.Services;
        if (configure is not null) services.Configure(configure);
        if (services.Any(service => service.ServiceType == typeof(ClientSecurity))) return builder;
        services.ReadFirst<OrleansRaftClientSecurityOptions>(builder.Configuration);
        ClientSecurity.AddTo(services);
        return builder;
    }

    /// <summary>The seed of the silo on this machine that has the same <c>OrleansRaft:Instance</c>.</summary>
    private static string LocalSeed(IClientBuilder builder)
    {
        string text = builder.Configuration["OrleansRaft:Instance"] ?? "0";
        return int.TryParse(text, CultureInfo.InvariantCulture, out int instance) && instance is >= 0 and <= Instances.Max
            ? $"127.0.0.1:{HostAddress.SeedPort + Instances.PortOffset(instance)}"
            : throw new OrleansConfigurationException(
                $"OrleansRaft:Instance is '{text}'; it must be a number from 0 to {Instances.Max}.");
    }
}
