using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.GrainReferences;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Hosting;

/// <summary>Sets up an Orleans client that calls <see cref="IKvGrain"/> without the package <c>Orleans.Raft.Client</c>.</summary>
public static class KvGrainClientExtensions
{
    /// <summary>
    /// Spreads the calls of <see cref="IKvGrain"/> over the gateways that serve, whatever grain key they use. If a gateway
    /// is lost, its reads are repeated, and its writes fail with the code <c>OutcomeUnknown</c>. All calls then use
    /// only gateways to which a connection is open, and <see cref="GatewayOptions.GatewayListRefreshPeriod"/> is 2 s by
    /// default. <c>AddOrleansRaftClient</c> includes all this.
    /// </summary>
    /// <exception cref="OrleansConfigurationException">This version of Orleans cannot be extended in this way.</exception>
    public static IClientBuilder AddKvGrainFailover(this IClientBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        GatewayRefusals.AddTo(builder.Services);
        return TryAddFailover(builder.Services) ? builder : throw new OrleansConfigurationException(
            "AddKvGrainFailover does not work with this version of Orleans, or with another IGrainReferenceRuntime than "
            + "Orleans' own. Leave it out, or use a newer Orleans.Raft.");
    }

    /// <summary>
    /// Adds the table of gateways, and takes over the calls of <see cref="IKvGrain"/>. A second call does nothing.
    /// </summary>
    /// <returns>False if Orleans' runtime for calls, or its manager of gateways, is not the known one.</returns>
    internal static bool TryAddFailover(IServiceCollection services)
    {
        if (services.Any(service => service.ServiceType == typeof(GatewayFailover))) return true;
        services.AddSingleton<GatewayProber>()
            .AddSingleton<IClusterConnectionStatusObserver>(provider => provider.GetRequiredService<GatewayProber>());
        bool hasGatewayList = ConnectedGateways.TryAddTo(services);
        if (services.LastOrDefault(service => service.ServiceType == typeof(IGrainReferenceRuntime))?.ImplementationType is not { } orleans
            || !OrleansRuntimes.CanCreate(orleans) || !hasGatewayList) return false;
        services.AddSingleton(provider => new OrleansRuntimes(provider, orleans));
        // Orleans asks the providers in their order.
        services.Insert(0, ServiceDescriptor.Singleton<IGrainReferenceActivatorProvider, KvGrainReferences>());
        services.AddSingleton<GatewayFailover>()
            .AddSingleton<IKvCallPath>(provider => provider.GetRequiredService<GatewayFailover>());
        return true;
    }
}
