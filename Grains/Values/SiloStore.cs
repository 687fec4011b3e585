using System.Security.Cryptography;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>Runs clients' requests on the store.</summary>
internal sealed class SiloStore : IAsyncDisposable
{
    public SiloStore(SiloNodes nodes, SiloRoutes routes, IGrainFactory grains, IHostApplicationLifetime lifetime)
    {
        var connection = new SiloConnection(nodes, routes, grains);
        Batches = new RequestJoiner(connection, nodes.Options.Joiner, nodes.Loop);
        Bundles = new BundleServer(Batches, node => nodes.Find(node) is not null, TimeProvider.System);
        // The client's lanes already batch all calls of this silo, so it does not go through the joiner.
        Client = new KvClient(connection, TimeProvider.System, TaskScheduler.Default, nodes.Options.Client,
            BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));
        Watches = new OpenWatches(Client, lifetime.ApplicationStopping);
    }

    /// <summary>Runs batches of the client library, and combines those of many clients.</summary>
    public RequestJoiner Batches { get; }

    public BundleServer Bundles { get; }

    /// <summary>Runs the calls of applications, with sessions of its own.</summary>
    public KvClient Client { get; }

    public OpenWatches Watches { get; }

    public ValueTask DisposeAsync() => Client.DisposeAsync();
}
