using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Raft.Client;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Hosting;

/// <summary>Adds the store's client to an Orleans client.</summary>
public static class OrleansRaftClientBuilderExtensions
{
    /// <summary>
    /// Registers <see cref="IKeyValueStore"/> and <see cref="IClusterAdministration"/>, to be injected where they are
    /// needed. Writes are applied at most once, and every call ends by its deadline. Calls of <see cref="IKvGrain"/> get
    /// the same routing, batches and retries.
    /// </summary>
    public static IClientBuilder AddOrleansRaftClient(this IClientBuilder builder,
        Action<OrleansRaftClientOptions>? configure = null)
    {
        IServiceCollection services = builder.Services;
        services.AddOptions<OrleansRaftClientOptions>().Configure(options => configure?.Invoke(options));
        services.AddSingleton<IValidateOptions<OrleansRaftClientOptions>, ClientOptionsValidator>();
        services.AddSingleton<GatewayTerms>()
            .AddSingleton<IClusterConnectionStatusObserver>(provider => provider.GetRequiredService<GatewayTerms>());
        services.AddSingleton<ClusterConnection>();
        services.AddSingleton<IClusterAdministration>(provider =>
        {
            OrleansRaftClientOptions options = provider.GetRequiredService<IOptions<OrleansRaftClientOptions>>().Value;
            return new ClusterAdministration(provider.GetRequiredService<IClusterClient>(),
                provider.GetRequiredService<ClusterConnection>(), options.StatusTimeout, options.Client.Timeout);
        });
        services.AddSingleton(provider =>
            new KvClient(provider.GetRequiredService<ClusterConnection>(), TimeProvider.System, TaskScheduler.Default,
            provider.GetRequiredService<IOptions<OrleansRaftClientOptions>>().Value.Client,
            BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)))).ForApplications());
        services.AddSingleton<IKeyValueStore>(provider => provider.GetRequiredService<KvClient>());
        services.AddSingleton(provider =>
            new TransactTimeout(provider.GetRequiredService<KvClient>().Options.BoundedTimeout));
        services.AddSingleton<IGrainStates>(provider => new GrainStates(
            new RemoteStateCalls(provider.GetRequiredService<IGrainFactory>()),
            provider.GetRequiredService<IGrainFactory>()));
        services.AddSingleton(provider => new ClusterName(provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId));
        services.AddSingleton<IStateEditor, RemoteStateEditor>().AddSingleton<IAuditLog, RemoteAuditLog>();
        services.AddSingleton<IAccessAdministration>(provider => new RemoteAccessAdministration(
            provider.GetRequiredService<IGrainFactory>(),
            isEncrypted: () => !provider.GetRequiredService<ClientSecurity>().Tls.AllowsPlain));
        services.AddSingleton<IFeedDecoder, RemoteFeedDecoder>();
        services.AddSingleton<IKeyRingCipher, RemoteKeyRingCipher>();
        if (!KvGrainClientExtensions.TryAddFailover(services)) services.AddSingleton<IConfigurationValidator, NoFailoverWarning>();
        services.AddLateServices().AddSingleton<KvGrainShortcut>()
            .AddSingleton<IKvCallPath>(provider => provider.GetRequiredService<KvGrainShortcut>());
        services.AddHostedService<RouteFollower>();
        services.AddHostedService<TransactionShutdown>();
        return builder.UseOrleansRaftSecurity();
    }

    /// <summary>
    /// Connects to the cluster through any of the given hosts that answers. The host names are resolved periodically.
    /// No database is needed.
    /// </summary>
    /// <param name="hosts">The hosts, separated by commas: <c>10.0.0.1:30000,[2001:db8::1]:30000,silo-1.example</c>.
    /// The default port is 30000.</param>
    /// <exception cref="ArgumentException">A host or its port is invalid.</exception>
    public static IClientBuilder UseGatewayHosts(this IClientBuilder builder, string hosts)
    {
        HostAddress[] list = HostAddress.ParseGateways(hosts);
        builder.Services.AddSingleton<IGatewayListProvider>(services =>
            new GatewayHostList(list, services.GetRequiredService<IOptions<GatewayOptions>>()));
        return builder.UseOrleansRaftSecurity();
    }
}
