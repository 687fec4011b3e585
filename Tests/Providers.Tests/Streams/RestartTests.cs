using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.DurableJobs;
using Orleans.EventSourcing;
using Orleans.Journaling;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Streams;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Tests with a cluster of their own.</summary>
public sealed class RestartTests
{
    [Fact]
    public async Task Undelivered_events_and_jobs_outlive_their_silo_and_a_changed_number_of_queues()
    {
        int queues = 3;
        await using InProcessTestCluster cluster = SharedCluster.Build(1,
            silo => silo.AddOrleansRaftStreams(SharedCluster.Streams, SharedCluster.Quick)
                .AddOrleansRaftStreams(SharedCluster.Streams, options => options.Queues = queues)
                .UseOrleansRaftDurableJobs(),
            client => client.AddOrleansRaftStreams(SharedCluster.Streams));
        await cluster.DeployAsync();
        Guid[] ids = [.. Enumerable.Range(0, 8).Select(_ => Guid.NewGuid())];
        foreach (Guid id in ids)
        {
            await cluster.Client.GetGrain<IExplicitGrain>(id).Subscribe();
            Recorders.Of(id).Before = number => number >= 5 ? throw new SiloUnavailableException() : Task.CompletedTask;
            await cluster.Client.GetStreamProvider(SharedCluster.Streams).GetStream<int>("plain", id)
                .PublishAsync(0, 10);
        }
        await Wait.UntilAsync(
            async () => (await QueuesAsync(cluster)).Sum(queue => queue.WaitingStreams) == ids.Length);
        Guid job = Guid.NewGuid();
        Recorders.Of(job).Before = _ => new TaskCompletionSource().Task;
        await cluster.Client.GetGrain<IJobGrain>(job).Schedule(TimeSpan.Zero);

        InProcessSiloHandle silo = cluster.Silos[0];
        await cluster.KillSiloAsync(silo);
        foreach (Guid id in ids.Append(job)) Recorders.Of(id).Before = _ => Task.CompletedTask;
        queues = 1;
        await cluster.RestartSiloAsync(silo);
        foreach (Guid id in ids) Assert.Equal(Enumerable.Range(0, 10), await Recorders.Of(id).UntilAsync(9));
        Assert.Equal(3, (await QueuesAsync(cluster)).Count);
        await Recorders.Of(job).NextAsync(1);
    }

    [Fact]
    public void Configuration_alone_adds_each_provider()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Orleans:Clustering:ProviderType"] = "OrleansRaft",
            ["Orleans:Streaming:s:ProviderType"] = "OrleansRaft",
            ["Orleans:Streaming:s:Retention"] = "2.00:00:00",
            ["Orleans:Journaling:Default:ProviderType"] = "OrleansRaft",
            ["Orleans:Journaling:Default:DurableJobs"] = "true",
            ["Orleans:Journaling:e:ProviderType"] = "OrleansRaftEventStore",
            ["Orleans:Journaling:e:KeepEvents"] = "7",
        });
        builder.UseOrleans(_ => { });
        Assert.All([typeof(IStreamProvider), typeof(IJournalStorageCatalog), typeof(ILocalDurableJobManager),
            typeof(ILogViewAdaptorFactory)],
            type => Assert.Contains(builder.Services, service => service.ServiceType == type));
        using IHost host = builder.Build();
        Assert.Equal(TimeSpan.FromDays(2), host.Services.GetOptionsByName<OrleansRaftStreamOptions>("s").Retention);
        Assert.Equal(7, host.Services.GetOptionsByName<OrleansRaftEventStoreOptions>("e").KeepEvents);
    }

    private static async Task<List<StreamQueueStatus>> QueuesAsync(InProcessTestCluster cluster) =>
        await new StreamInspector(cluster.Silos[0].ServiceProvider.GetRequiredService<IKeyValueStore>())
            .GetQueuesAsync().ToListAsync();
}
