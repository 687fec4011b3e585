using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Web;

namespace Orleans.Raft.Embedded;

/// <summary>Serves the dashboard and the API of an embedded cluster.</summary>
internal static class EmbeddedWeb
{
    /// <exception cref="IOException">The port is in use.</exception>
    public static async Task<IAsyncDisposable> StartAsync(EmbeddedCluster cluster, int port, ILoggerFactory loggers)
    {
        WebServer server = await WebServer.StartAsync(new ServiceCollection()
                .AddSingleton<IKeyValueStore>(cluster.Client).AddSingleton<IClusterAdministration>(cluster)
                .AddSingleton<IFaultControl>(cluster).BuildServiceProvider(),
            new OwnAccountGate(), new IPEndPoint(IPAddress.Loopback, port), loggers);
        await Console.Error.WriteLineAsync($"The dashboard is at {server.Address}/");
        return server;
    }
}
