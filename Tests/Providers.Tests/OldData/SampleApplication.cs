using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.Grains;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The application that wrote <c>0.3.0.tar.gz</c>: a lone silo with every provider and with encrypted backups.
/// </summary>
internal static class SampleApplication
{
    public static readonly Guid Id = new("03000000-0000-0000-0000-000000000000");

    /// <param name="folder">Has the folder <c>backups</c> and the file <c>backup.key</c>.</param>
    /// <param name="data">The name of the data directory. An empty one is restored.</param>
    public static async Task<IHost> StartAsync(
        string folder, string data, Action<OrleansRaftOptions>? configure = null, Action<ISiloBuilder>? add = null)
    {
        IHost host = new HostBuilder().UseOrleans(silo =>
        {
            silo.UseOrleansRaft().AddOrleansRaftStreams(SharedCluster.Streams, SharedCluster.Quick)
                .AddOrleansRaftStreams(SharedCluster.Streams, options => options.Retention = TimeSpan.FromDays(36_500))
                .UseOrleansRaftDurableJobs().AddOrleansRaftEventStoreAsDefault(options => options.SnapshotEvery = 10)
                .AddMemoryGrainStorage("moving").MoveIntoOrleansRaft("moving")
                .AddStateIndex<User>("email", user => user.Email, unique: true).AddStateExpiry<User>(user => user.Life);
            silo.Configure<OrleansRaftSiloOptions>(options =>
            {
                (options.Name, options.DataDirectory) = ("old", Path.Combine(folder, data));
                (options.SiloPort, options.GatewayPort) = (Ports.FreePort(), Ports.FreePort());
                options.SeedPort = Ports.FreePort();
                options.RestoreFrom = Path.Combine(folder, "backups");
                options.Backup.KeyFile = Path.Combine(folder, "backup.key");
            });
            silo.Configure<OrleansRaftOptions>(store =>
            {
                (store.Groups, store.LogSegmentBytes) = (1, 1 << 20);
                store.Client = store.Client with { Timeout = TimeSpan.FromSeconds(25) };
                configure?.Invoke(store);
            });
            add?.Invoke(silo);
            silo.Services.AddHostedService<DirectoryStopper>();
        }).Build();
        await host.StartAsync();
        return host;
    }
}
