using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Gives a provider's queues to the silos that have it. The ring is that of Orleans' default balancer without the other
/// silos, so silos that still use that balancer agree.
/// </summary>
/// <param name="key">The provider's <see cref="Announcement.KeyOf"/>.</param>
internal sealed class QueueBalancer(string key, IServiceProvider services, IClusterManifestProvider manifests,
    IClusterMembershipService membership, IOptions<ConsistentRingOptions> ring, ILogger<QueueBalancer> logger)
    : QueueBalancerBase(services, logger)
{
    private readonly Lock _lock = new();
    private QueueId[] _all = [], _own = [];

    public override Task Initialize(IStreamQueueMapper queueMapper)
    {
        _all = [.. queueMapper.GetAllQueues()];
        Update();
        FollowManifestsAsync().Ignore();
        return base.Initialize(queueMapper);
    }

    public override IEnumerable<QueueId> GetMyQueues()
    {
        lock (_lock) return _own;
    }

    protected override void OnClusterMembershipChange(HashSet<SiloAddress> activeSilos) => Update();

    private async Task FollowManifestsAsync()
    {
        await foreach (ClusterManifest _ in manifests.Updates.WithCancellation(Cancellation)) Update();
    }

    private void Update()
    {
        lock (_lock)
        {
            (uint Hash, SiloAddress Silo)[] points = [.. membership.CurrentSnapshot.Members.Values
                .Where(member => member.Status == SiloStatus.Active).Select(member => member.SiloAddress)
                .Where(MayRead).Append(SiloAddress).SelectMany(PointsOf, (silo, hash) => (hash, silo))];
            QueueId[] own = Array.FindAll(_all, queue => SiloAddress.Equals(
                points.Min(point => (unchecked(point.Hash - queue.GetUniformHashCode()), point.Silo)).Silo));
            if (own.SequenceEqual(_own)) return;
            _own = own;
        }
        NotifyListeners().Ignore();
    }

    /// <summary>A manifest comes a moment after its silo. A new silo must not take all queues meanwhile.</summary>
    private bool MayRead(SiloAddress silo) => !manifests.Current.Silos.TryGetValue(silo, out GrainManifest? manifest)
        || Announcement.In(manifest).Any(named => named.Key == key);

    private IEnumerable<uint> PointsOf(SiloAddress silo) => ring.Value.UseVirtualBucketsConsistentRing
        ? silo.GetUniformHashCodes(ring.Value.NumVirtualBucketsConsistentRing)
        : [unchecked((uint)silo.GetConsistentHashCode())];
}
