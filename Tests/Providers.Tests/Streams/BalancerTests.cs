using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Streaming;
using Orleans.Streams;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(SharedCluster))]
public sealed class BalancerTests(SharedCluster cluster)
{
    [Fact]
    public async Task Silos_that_all_have_the_provider_get_the_same_queues_as_from_Orleans_balancer()
    {
        var queues = new HashRingBasedStreamQueueMapper(new() { TotalQueueCount = 256 }, "any");
        foreach (IServiceProvider silo in cluster.Cluster.Silos.Select(one => one.ServiceProvider))
        {
            IStreamQueueBalancer orleans = silo.GetRequiredService<IStreamQueueBalancer>();
            var own = ActivatorUtilities.CreateInstance<QueueBalancer>(
                silo, Announcement.KeyOf(cluster.Cluster.Options.ServiceId, SharedCluster.Streams));
            await Task.WhenAll(orleans.Initialize(queues), own.Initialize(queues));

            Assert.Equal(orleans.GetMyQueues().Order(), own.GetMyQueues().Order());
            await Task.WhenAll(orleans.Shutdown(), own.Shutdown());
        }
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_silo_without_the_provider_gets_no_queue()
    {
        int silos = 0;
        await using InProcessTestCluster own = SharedCluster.Build(2, silo =>
        {
            bool hasStreams = Interlocked.Increment(ref silos) == 1;
            if (hasStreams) silo.AddOrleansRaftStreams("some", options => options.Queues = 16);
            SharedCluster.LackGrain<ImplicitGrain>(silo, !hasStreams);
        }, _ => { });
        await own.DeployAsync();
        IStreamProvider provider = own.Silos
            .SelectMany(silo => silo.ServiceProvider.GetKeyedServices<IStreamProvider>("some")).Last();

        await Task.WhenAll(Enumerable.Range(0, 32).Select(async number =>
        {
            IAsyncStream<int> stream = provider.GetStream<int>("implicit", Guid.NewGuid());
            await stream.OnNextAsync(number);
            Assert.Equal([number], await Recorders.Of(stream).NextAsync(1));
        }));
    }
}
