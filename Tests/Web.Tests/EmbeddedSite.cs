using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Embedded;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web.Tests;

/// <summary>Three nodes and their page, in this process.</summary>
public sealed class EmbeddedSite : IAsyncLifetime
{
    private readonly string _directory = Directory.CreateTempSubdirectory("orleans-raft-web-").FullName;
    private WebServer _server = null!;

    public EmbeddedCluster Cluster { get; private set; } = null!;

    public Api Api { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        Cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions
        {
            DataDirectory = _directory,
            Client = new KvClientOptions { Timeout = TimeSpan.FromSeconds(60) },
        });
        await Cluster.WaitForLeadersAsync();
        _server = await ServeAsync(Cluster.Client);
        Api = new Api(_server.Address);
    }

    public async Task DisposeAsync()
    {
        Api.Dispose();
        await _server.DisposeAsync();
        await Cluster.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    internal Task<WebServer> ServeAsync(IKeyValueStore store, int port = 0, RequestMemory? memory = null) =>
        WebServer.StartAsync(
            new ServiceCollection().AddSingleton(store).AddSingleton<IClusterAdministration>(Cluster)
                .AddSingleton<IFaultControl>(Cluster).AddSingleton(memory ?? RequestMemory.OfProcess)
                .BuildServiceProvider(),
            new OpenGate(), new IPEndPoint(IPAddress.Loopback, port), NullLoggerFactory.Instance);
}
