using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.Client;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>An Orleans client of running silos. It takes its token from <c>OrleansRaft__Token</c>.</summary>
internal sealed class SiloClient : IAsyncDisposable
{
    private readonly IHost _host;

    private SiloClient(IHost host) => _host = host;

    public MeasuredStore Silos => new("orleans", _host.Services.GetRequiredService<IKeyValueStore>(),
        _host.Services.GetRequiredService<IClusterAdministration>());

    /// <summary>Whether the client has neither a token nor other credentials.</summary>
    public bool IsPlain => _host.Services.GetRequiredService<ClientSecurity>().IsPlain;

    public IKvGrain Grain => _host.Services.GetRequiredService<IGrainFactory>().GetGrain<IKvGrain>(0);

    /// <exception cref="BenchException">The silos cannot be reached.</exception>
    public static Task<SiloClient> ConnectAsync(string gateways, CancellationToken cancellationToken) =>
        ConnectAsync(gateways, timeout: null, cancellationToken);

    /// <param name="timeout">The deadline of calls; null for the default.</param>
    /// <exception cref="BenchException">The silos cannot be reached.</exception>
    public static Task<SiloClient> ConnectAsync(string gateways, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ConnectWithAsync(gateways, client => client.AddOrleansRaftClient(store =>
            store.Client = store.Client with { Timeout = timeout ?? store.Client.Timeout }), cancellationToken);

    /// <param name="setUp">Without the client library, only <see cref="Grains"/> can be used.</param>
    /// <exception cref="BenchException">The silos cannot be reached.</exception>
    public static async Task<SiloClient> ConnectWithAsync(
        string gateways, Action<IClientBuilder> setUp, CancellationToken cancellationToken)
    {
        IHost host = BuildClient(gateways, setUp);
        try
        {
            await host.StartAsync(cancellationToken);
            return new SiloClient(host);
        }
        catch (Runtime.OrleansException failure)
        {
            host.Dispose();
            throw new BenchException($"No silo answers at {gateways}: {failure.Message}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        using (_host) await _host.StopAsync();
    }

    private static IHost BuildClient(string gateways, Action<IClientBuilder> setUp)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddEnvironmentVariables();
        builder.UseOrleansClient(client =>
        {
            client.UseGatewayHosts(gateways);
            client.UseConnectionRetryFilter((_, _) => Task.FromResult(false));
            client.Configure<ClusterOptions>(cluster => cluster.ClusterId = cluster.ServiceId = "orleans-raft");
            setUp(client);
        });
        return builder.Build();
    }
}
