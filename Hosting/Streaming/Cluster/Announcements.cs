using Orleans.Metadata;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Knows whether every change of a subscription to one provider is written to its queue. Thread-safe.
/// </summary>
/// <param name="key">The provider's <see cref="Announcement.KeyOf"/>.</param>
internal sealed class Announcements(IClusterManifestProvider manifests, string key)
{
    private volatile Tuple<ClusterManifest, object?>? _known;

    /// <summary>
    /// Stays the same object while the silos stay the same. It is null while a silo can host a pub-sub grain and does
    /// not name the provider, because such a silo changes subscriptions without a row in the queue.
    /// </summary>
    public object? Era
    {
        get
        {
            ClusterManifest cluster = manifests.Current;
            if (_known is { } known && known.Item1 == cluster) return known.Item2;
            GrainProperties[] hosts = [.. cluster.Silos.Values
                .Select(silo => silo.Grains.GetValueOrDefault(Announcement.PubSubGrain)).OfType<GrainProperties>()];
            bool allNameIt = hosts.Length > 0 && Array.TrueForAll(hosts, grain => grain.Properties.ContainsKey(key));
            return (_known = new(cluster, allNameIt ? new object() : null)).Item2;
        }
    }
}
