using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Common;

namespace Orleans.Raft.Server;

/// <summary>Adds <see cref="SiloPorts"/> and the gateway's own listener to the connections of a silo.</summary>
internal static class SiloConnections
{
    private const string NoLimit =
        "the gateway does not limit its buffers, so clients that overload this silo can fill its memory";

    public static OrleansTie GatewayKey { get; } =
        new("Orleans.Runtime.Messaging.GatewayConnectionListener, Orleans.Runtime", "Object ServicesKey", NoLimit);

    public static OrleansTie Sockets { get; } =
        new("Orleans.Networking.Shared.SocketConnectionOptions, Orleans.Core", WithoutIt: NoLimit);

    /// <summary>
    /// This class and that of <see cref="Sockets"/> are public, but dotnet/orleans#10074 removes them.
    /// </summary>
    public static OrleansTie Middleware { get; } = new("Orleans.Configuration.SiloConnectionOptions, Orleans.Runtime",
        WithoutIt: "the gateway does not limit large calls, and clients with a token cannot connect");

    /// <summary>Leaves out what this version of Orleans lacks. The check of the ties then reports it.</summary>
    public static void Protect(IServiceCollection services)
    {
        if (Middleware.Member is not null) AddMiddleware(services);
        if (Sockets.Member is not null) GatewayListener.AddTo(services);
    }

    /// <summary>The runtime can compile this method only if Orleans has <see cref="Middleware"/>.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void AddMiddleware(IServiceCollection services) => services.AddSingleton<SiloPorts>()
        .AddOptions<SiloConnectionOptions>().PostConfigure<SiloPorts>((options, ports) =>
        {
            options.ConfigureSiloOutboundConnection(builder => ports.ProtectOutbound(new MiddlewarePipeline(builder)));
            options.ConfigureSiloInboundConnection(builder => ports.ProtectSiloPort(new MiddlewarePipeline(builder)));
            options.ConfigureGatewayInboundConnection(builder => ports.ProtectGateway(new MiddlewarePipeline(builder)));
        });
}
