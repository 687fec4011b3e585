using System.IO.Pipelines;
using System.Net;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Shows <see cref="GatewayRefusals"/> the first bytes of each connection of a plain client.</summary>
internal static class PlainClientConnections
{
    /// <summary>Does nothing if this version of Orleans has no connection middleware.</summary>
    public static void Observe(IServiceCollection services)
    {
        if (Type.GetType("Orleans.Configuration.ClientConnectionOptions, Orleans.Core") is not null)
            AddMiddleware(services);
    }

    /// <summary>The runtime can compile this method only if Orleans has the class.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void AddMiddleware(IServiceCollection services) => services.AddOptions<ClientConnectionOptions>()
        .PostConfigure<GatewayRefusals>((options, refusals) =>
        {
            if (refusals.IsNeeded)
                options.ConfigureConnection(builder => builder.Use(next => peer => RunAsync(peer, next, refusals)));
        });

    private static async Task RunAsync(ConnectionContext connection, ConnectionDelegate next, GatewayRefusals refusals)
    {
        (IDuplexPipe transport, EndPoint? silo) = (connection.Transport, connection.RemoteEndPoint);
        var input = new CheckedReader(transport.Input, () => refusals.RequireAdmissionAsync(silo, transport.Input));
        connection.Transport = new DuplexPipe(input, transport.Output);
        try
        {
            await next(connection);
        }
        finally
        {
            connection.Transport = transport;
        }
    }
}
