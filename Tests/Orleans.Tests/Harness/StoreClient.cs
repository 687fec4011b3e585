using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Hosting;
using Orleans.Raft.Client;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>A client of silos that run in other processes.</summary>
internal sealed class StoreClient : IAsyncDisposable
{
    private readonly IHost _host;

    private StoreClient(IHost host) => _host = host;

    public IKeyValueStore Store => _host.Services.GetRequiredService<IKeyValueStore>();

    public IGrainFactory Grains => _host.Services.GetRequiredService<IGrainFactory>();

    public IClusterAdministration Administration => _host.Services.GetRequiredService<IClusterAdministration>();

    public static Task<StoreClient> ConnectAsync(Action<IClientBuilder> findGateways) => ConnectPlainAsync(client =>
    {
        findGateways(client);
        client.AddOrleansRaftClient(options =>
            (options.Client, options.StatusTimeout) = (RaftTestCluster.Patient, RaftTestCluster.Patient.Timeout / 3));
    });

    /// <summary>Connects without the client library, so only <see cref="Grains"/> can be used.</summary>
    public static async Task<StoreClient> ConnectPlainAsync(Action<IClientBuilder> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.UseOrleansClient(client =>
        {
            configure(client);
            client.Configure<ClusterOptions>(cluster => cluster.ClusterId = cluster.ServiceId = "orleans-raft");
        });
        IHost host = builder.Build();
        await host.StartAsync();
        return new StoreClient(host);
    }

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
    }
}
