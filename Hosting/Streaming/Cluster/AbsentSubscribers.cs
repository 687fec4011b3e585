using System.Collections.Concurrent;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>Says which subscribers the running silos lack, by the cluster's manifest. Thread-safe.</summary>
internal sealed class AbsentSubscribers(
    IClusterManifestProvider manifests, IEnumerable<IStreamNamespacePredicateProvider> predicates)
{
    private readonly Lock _lock = new();
    private readonly ConcurrentDictionary<string, IStreamNamespacePredicate?> _predicates = [];
    private (ClusterManifest? Cluster, HashSet<SubscriberClass> Present) _seen = (null, []);

    public ClusterManifest Cluster => manifests.Current;

    /// <summary>The implicit subscriptions of the running silos. The object changes only with those silos.</summary>
    public IReadOnlySet<SubscriberClass> Present
    {
        get
        {
            lock (_lock)
            {
                if (Cluster is var cluster && cluster != _seen.Cluster) _seen = (cluster, Bindings(cluster));
                return _seen.Present;
            }
        }
    }

    /// <summary>Whether no running silo has a class as an implicit subscriber of the namespace.</summary>
    public bool LacksSubscriber(GrainType type, string? streamNamespace)
    {
        string name = $"{type}";
        return !Present.Any(one => one.Type == name && Matches(one, streamNamespace));
    }

    public bool LacksClass(GrainType type)
    {
        if (GenericGrainType.TryParse(type, out GenericGrainType generic))
            type = generic.GetUnconstructedGrainType().GrainType;
        return !Cluster.Silos.Values.Any(silo => silo.Grains.ContainsKey(type));
    }

    /// <summary>A pattern whose own code this build lacks counts for every namespace.</summary>
    public bool Matches(SubscriberClass subscriber, string? streamNamespace) => streamNamespace is not null
        && (_predicates.GetOrAdd(subscriber.Pattern, FindPredicate)?.IsMatch(streamNamespace) ?? true);

    private IStreamNamespacePredicate? FindPredicate(string pattern)
    {
        try
        {
            return predicates.Select(one => one.TryGetPredicate(pattern, out var found) ? found : null)
                .FirstOrDefault(found => found is not null);
        }
        catch (Exception missing) when (missing is TypeLoadException or IOException or InvalidOperationException)
        {
            return null;
        }
    }

    private static HashSet<SubscriberClass> Bindings(ClusterManifest cluster) =>
    [
        .. from silo in cluster.Silos.Values
           from grain in silo.Grains
           from property in grain.Value.Properties
           where property.Key.StartsWith(WellKnownGrainTypeProperties.BindingPrefix, StringComparison.Ordinal)
               && property.Key.EndsWith($".{WellKnownGrainTypeProperties.StreamBindingPatternKey}",
                   StringComparison.Ordinal)
           select new SubscriberClass($"{grain.Key}", property.Value),
    ];
}
