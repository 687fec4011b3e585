using Orleans.Metadata;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Remembers the grain classes with implicit subscriptions that have left the cluster's manifest. Orleans knows only the
/// classes of running silos, so it finds no such subscriber while all its silos restart. Thread-safe.
/// </summary>
internal sealed class AbsentSubscribers(IClusterManifestProvider manifests, TimeProvider time)
{
    /// <summary>A class that stays away for this long counts as removed.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private const string OneNamespace = "namespace:";

    private readonly Lock _lock = new();
    private readonly Dictionary<(GrainType Class, string Pattern), long> _absentSince = [];
    private HashSet<(GrainType Class, string Pattern)> _present = Bindings(manifests.Current);
    private ClusterManifest? _seen;

    /// <summary>The cluster's manifest. Call this often, so that no class comes and goes unnoticed.</summary>
    public ClusterManifest Look()
    {
        lock (_lock)
        {
            if (manifests.Current is var cluster && cluster == _seen) return cluster;
            HashSet<(GrainType, string)> present = Bindings(cluster);
            foreach ((GrainType, string) gone in _present.Except(present)) _absentSince[gone] = time.GetTimestamp();
            foreach ((GrainType, string) binding in present) _absentSince.Remove(binding);
            _present = present;
            return _seen = cluster;
        }
    }

    /// <exception cref="TimeoutException">A class that may subscribe to the namespace has left only recently.</exception>
    public void RequireNone(string? streamNamespace)
    {
        Look();
        lock (_lock)
        {
            foreach (((GrainType grainClass, string pattern), long since) in _absentSince)
            {
                if (MayMatch(pattern, streamNamespace) && time.GetElapsedTime(since) < Patience)
                    throw new TimeoutException($"No running silo has the implicit subscriber '{grainClass}'. If none has it "
                        + $"for {Patience.TotalMinutes} minutes, the other subscribers continue.");
            }
        }
    }

    /// <summary>Whether no running silo has a class as an implicit subscriber of the namespace.</summary>
    public bool LacksSubscriber(GrainType type, string? streamNamespace)
    {
        Look();
        lock (_lock) return !_present.Any(one => one.Class == type && MayMatch(one.Pattern, streamNamespace));
    }

    public bool LacksClass(GrainType type)
    {
        if (GenericGrainType.TryParse(type, out GenericGrainType generic))
            type = generic.GetUnconstructedGrainType().GrainType;
        return !manifests.Current.Silos.Values.Any(silo => silo.Grains.ContainsKey(type));
    }

    private static bool MayMatch(string pattern, string? streamNamespace) =>
        !pattern.StartsWith(OneNamespace, StringComparison.Ordinal) || pattern == OneNamespace + streamNamespace;

    private static HashSet<(GrainType, string)> Bindings(ClusterManifest cluster) =>
    [
        .. from silo in cluster.Silos.Values
           from grain in silo.Grains
           from property in grain.Value.Properties
           where property.Key.StartsWith(WellKnownGrainTypeProperties.BindingPrefix, StringComparison.Ordinal)
               && property.Key.EndsWith($".{WellKnownGrainTypeProperties.StreamBindingPatternKey}", StringComparison.Ordinal)
           select (grain.Key, property.Value),
    ];
}
