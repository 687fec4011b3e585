using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Raft.Streaming;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(SharedCluster))]
public sealed class AbsentSubscriberTests(SharedCluster cluster)
{
    [Fact]
    public void The_streams_of_a_class_that_no_silo_has_wait_until_it_is_back_or_counts_as_removed()
    {
        ClusterManifest whole = cluster.Silo.GetRequiredService<IClusterManifestProvider>().Current;
        GrainType type = cluster.Client.GetGrain<IImplicitGrain>(Guid.Empty).GetGrainId().Type;
        var without = new ClusterManifest(whole.Version, whole.Silos.ToImmutableDictionary(
            silo => silo.Key, silo => new GrainManifest(silo.Value.Grains.Remove(type), silo.Value.Interfaces)));
        (Manifests manifests, VirtualTime time) = (new() { Current = whole }, new());
        var absent = new AbsentSubscribers(manifests, time);

        manifests.Current = without;
        Assert.Contains($"'{type}'", Assert.Throws<TimeoutException>(() => absent.RequireNone("implicit")).Message);
        absent.RequireNone("plain");
        manifests.Current = whole;
        absent.RequireNone("implicit");
        manifests.Current = without;
        Assert.Throws<TimeoutException>(() => absent.RequireNone("implicit"));
        time.Advance(AbsentSubscribers.Patience);
        absent.RequireNone("implicit");
    }

    private sealed class Manifests : IClusterManifestProvider
    {
        public required ClusterManifest Current { get; set; }

        public IAsyncEnumerable<ClusterManifest> Updates => throw new NotSupportedException();

        public GrainManifest LocalGrainManifest => throw new NotSupportedException();
    }
}
