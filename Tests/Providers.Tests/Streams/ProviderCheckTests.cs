using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Streaming;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Clients whose provider or service id the silos may lack.</summary>
[Collection(nameof(SharedCluster))]
public sealed class ProviderCheckTests(SharedCluster cluster)
{
    private readonly string _provider = $"{Guid.NewGuid():N}";

    private ClusterManifest Manifest =>
        cluster.Client.ServiceProvider.GetRequiredService<IClusterManifestProvider>().Current;

    private string Service => cluster.Cluster.Options.ServiceId;

    [Fact]
    public async Task A_client_cannot_publish_to_a_provider_that_no_silo_has()
    {
        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(
            () => cluster.NewStream<int>(SharedCluster.OnlyOnClient).OnNextAsync(1));
        Assert.Contains($"'{SharedCluster.Streams}' with the service id '{Service}'", refusal.Message);
        Assert.Null(await cluster.Store.GetAsync(new StreamKeys(Service, SharedCluster.OnlyOnClient).Layout));
    }

    [Fact]
    public async Task Another_service_id_is_refused_even_if_an_old_client_has_stored_its_layout()
    {
        var layout = new StreamLayout(_provider, SharedCluster.Streams, 1);
        await cluster.Store.PutAsync(layout.Keys.Layout, layout.Encode());
        await Wait.UntilAsync(async () => await new StreamInspector(cluster.Store).GetQueuesAsync()
            .AnyAsync(queue => queue.Provider == SharedCluster.Streams && queue.Silo.Length > 0));
        var check = new ProviderCheck(new Fixed(Manifest));
        await RequireAsync(check, Service, SharedCluster.Streams);

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(
            () => RequireAsync(check, _provider, SharedCluster.Streams));
        Assert.Contains($"'{SharedCluster.Streams}' with the service id '{Service}'", refusal.Message);
        await cluster.Store.DeleteAsync(layout.Keys.Layout);
    }

    [Fact]
    public async Task A_provider_that_the_silos_no_longer_have_is_refused_until_a_silo_reads_it_again()
    {
        var layout = new StreamLayout(Service, _provider, 1);
        var records = new RecordStore(cluster.Store);
        byte[] key = layout.Keys.Queue(0).Reader;
        await cluster.Store.PutAsync(layout.Keys.Layout, layout.Encode());
        RecordWrite first = await records.WriteAsync(key, RecordOfNewReader(), default, default);
        var check = new ProviderCheck(new Fixed(Manifest));
        await Assert.ThrowsAsync<OrleansConfigurationException>(() => RequireAsync(check, Service, _provider));

        await records.WriteAsync(key, RecordOfNewReader(), first.Version, default);
        await RequireAsync(check, Service, _provider);
    }

    [Fact]
    public async Task A_client_that_knows_no_silo_yet_publishes_only_to_a_provider_that_has_a_reader()
    {
        await Wait.UntilAsync(async () => await new StreamInspector(cluster.Store).GetQueuesAsync()
            .AnyAsync(queue => queue.Provider == SharedCluster.Streams && queue.Silo.Length > 0));
        var check = new ProviderCheck(
            new Fixed(new(Manifest.Version, ImmutableDictionary<SiloAddress, GrainManifest>.Empty)));
        await RequireAsync(check, Service, SharedCluster.Streams);
        await Assert.ThrowsAsync<OrleansConfigurationException>(() => RequireAsync(check, Service, _provider));
    }

    private static byte[] RecordOfNewReader() => (ReaderRecord.Empty with { Reader = Guid.NewGuid() }).Encode();

    private Task RequireAsync(ProviderCheck check, string service, string provider) =>
        check.RequireAsync(cluster.Store, ProviderRuntime.System with { Time = new Hurried() }, service, provider);

    /// <summary>Each look at this clock takes four seconds.</summary>
    private sealed class Hurried : TimeProvider
    {
        private long _looks;

        public override long GetTimestamp() => ++_looks * 4 * TimestampFrequency;
    }

    private sealed class Fixed(ClusterManifest manifest) : IClusterManifestProvider
    {
        public ClusterManifest Current => manifest;

        public IAsyncEnumerable<ClusterManifest> Updates => throw new NotSupportedException();

        public GrainManifest LocalGrainManifest => throw new NotSupportedException();
    }
}
