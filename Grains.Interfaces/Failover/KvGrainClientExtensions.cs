using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Hosting;

/// <summary>Sets up an Orleans client that calls <see cref="IKvGrain"/> without the package <c>Orleans.Raft.Client</c>.</summary>
public static class KvGrainClientExtensions
{
    private static readonly TimeSpan GatewayRefreshPeriod = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Spreads the calls of <see cref="IKvGrain"/> over the gateways that serve, whatever grain key they use. If a gateway
    /// is lost, its reads are repeated, and its writes fail with the code <c>OutcomeUnknown</c>. It also sets
    /// <see cref="GatewayOptions.GatewayListRefreshPeriod"/> to 2 s. <c>AddOrleansRaftClient</c> includes all this.
    /// </summary>
    /// <exception cref="OrleansConfigurationException">This version of Orleans cannot be extended in this way.</exception>
    public static IClientBuilder AddKvGrainFailover(this IClientBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return TryAddFailover(builder.Services) ? builder : throw new OrleansConfigurationException(
            "AddKvGrainFailover does not work with this version of Orleans, or with another IGrainReferenceRuntime than "
            + "Orleans' own. Leave it out, or use a newer Orleans.Raft.");
    }

    /// <summary>A second call does nothing.</summary>
    /// <returns>False if Orleans' runtime for calls is not the known one.</returns>
    internal static bool TryAddFailover(IServiceCollection services)
    {
        if (services.Any(service => service.ServiceType == typeof(GatewayFailover))) return true;
        // A gateway that came back is used again after at most two refreshes.
        services.Configure<GatewayOptions>(gateways => gateways.GatewayListRefreshPeriod = GatewayRefreshPeriod);
        if (services.LastOrDefault(service => service.ServiceType == typeof(IGrainReferenceRuntime))?.ImplementationType is not { } orleans
            || !orleans.GetConstructors().SelectMany(constructor => constructor.GetParameters())
                .Any(parameter => parameter.ParameterType == typeof(IEnumerable<IOutgoingGrainCallFilter>))) return false;
        services.AddSingleton<GatewayFailover>()
            .AddSingleton<IClusterConnectionStatusObserver>(provider => provider.GetRequiredService<GatewayFailover>())
            .AddSingleton(provider => CreateRuntime(provider, orleans));
        return true;
    }

    /// <summary>
    /// Orleans runs filters in the order of their registration. Ours must come last, or the application's later filters
    /// would not see the calls that ours sends in another way.
    /// </summary>
    private static IGrainReferenceRuntime CreateRuntime(IServiceProvider services, Type orleans)
    {
        var last = new LastFilter(services.GetService<IKvGrainShortcut>(), services.GetRequiredService<GatewayFailover>(), With([]));
        return With([.. services.GetServices<IOutgoingGrainCallFilter>(), last]);

        IGrainReferenceRuntime With(IOutgoingGrainCallFilter[] filters) =>
            (IGrainReferenceRuntime)ActivatorUtilities.CreateInstance(services, orleans, (object)filters);
    }

    private sealed class LastFilter : IOutgoingGrainCallFilter
    {
        private readonly IKvGrainShortcut? _shortcut;
        private readonly Func<IOutgoingGrainCallContext, Task> _sendAlone;

        public LastFilter(IKvGrainShortcut? shortcut, GatewayFailover failover, IGrainReferenceRuntime sender) =>
            (_shortcut, _sendAlone) = (shortcut, call => failover.InvokeAsync(call, sender));

        public Task Invoke(IOutgoingGrainCallContext context) =>
            !GatewayFailover.IsKvCall(context) ? context.Invoke() : _shortcut?.InvokeAsync(context, _sendAlone) ?? _sendAlone(context);
    }
}

/// <summary>The client library's way to run calls of <see cref="IKvGrain"/> in batches.</summary>
internal interface IKvGrainShortcut
{
    /// <param name="sendAlone">Sends the call as a message of its own.</param>
    Task InvokeAsync(IOutgoingGrainCallContext call, Func<IOutgoingGrainCallContext, Task> sendAlone);
}
