using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Client;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

public sealed class TransactionShutdownTests
{
    [Fact]
    public void A_client_that_stops_after_a_commit_leaves_no_locks()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Groups = 2 });
        KvClient client = cluster.CreateClient();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        // The host is never started: the store's client runs on the simulated cluster.
        builder.UseOrleansClient(orleans => orleans.UseGatewayHosts($"127.0.0.1:{FreePort()}").AddOrleansRaftClient());
        builder.Services.AddSingleton(client);
        using IHost host = builder.Build();
        IHostedLifecycleService[] services =
            [.. host.Services.GetServices<IHostedService>().OfType<IHostedLifecycleService>()];

        cluster.Run(async () =>
        {
            Assert.True((await client.Transaction().Put("A", "1").Put("z", "1").CommitAsync()).Committed);
            Assert.NotEqual(0, CountLocks());
            foreach (IHostedLifecycleService service in services) await service.StoppingAsync(CancellationToken.None);
            Assert.Equal(0, CountLocks());
        });

        int CountLocks() => cluster.Nodes.Values.SelectMany(node => node.Replicas)
            .Where(replica => replica.Status.Role == "leader").Sum(leader => leader.State.Transactions.PreparedCount);
    }
}
