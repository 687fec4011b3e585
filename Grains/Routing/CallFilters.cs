using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Grains;

/// <summary>
/// Finds out whether a silo has an incoming call filter of the application. Such a filter may guard or audit each call
/// of <c>IKvGrain</c>, so clients must not send those calls in batches. Thread-safe.
/// </summary>
internal sealed class CallFilters(IClusterManifestProvider manifests, IServiceProvider services)
{
    /// <summary>A silo that lacks this property of <c>KvGrain</c> counts as having a filter.</summary>
    private const string NoFilters = "orleans-raft-no-call-filters";

    // The manifest knows only the service collection. Another container may add filters of its own.
    private readonly Lazy<bool> _hasOwn = new(() =>
        !services.GetServices<IIncomingGrainCallFilter>().All(filter => IsHarmless(filter.GetType())));

    private volatile Verdict? _last;

    /// <summary>Whether any silo has one, of those whose manifests have arrived.</summary>
    public bool Exist
    {
        get
        {
            ClusterManifest cluster = manifests.Current;
            if (_last is not { } last || last.Version != cluster.Version)
            {
                _last = last = new Verdict(cluster.Version, cluster.Silos.Values
                    .Any(silo => SiloVersions.FindKvGrain(silo)?.Properties.ContainsKey(NoFilters) == false));
            }
            return last.Exist || _hasOwn.Value;
        }
    }

    private static bool IsHarmless(Type? filter) => filter?.FullName is "Orleans.Raft.Streaming.IncomingFilter"
        or "Orleans.Runtime.ActivityPropagationIncomingGrainCallFilter" or "Orleans.Dashboard.Implementation.GrainProfilerFilter";

    private sealed record Verdict(MajorMinorVersion Version, bool Exist);

    /// <summary>Tells the other silos. It reads the registrations, because a filter may need the manifest to be created.</summary>
    internal sealed class Announcer(IServiceCollection services) : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (grainClass.FullName == KvGrainReferences.GrainClass && services
                .Where(service => service.ServiceType == typeof(IIncomingGrainCallFilter) && !service.IsKeyedService)
                .All(service => IsHarmless(service.ImplementationType))) properties[NoFilters] = "true";
        }
    }
}
