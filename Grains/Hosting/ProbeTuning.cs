using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Orleans.Raft.Grains;

/// <summary>
/// Defaults that speed up Orleans' failure detection. A silo is declared dead after some failed probes. If its process
/// has exited, its connections are closed, and the probes fail at once. If a connection still looks open, Orleans also
/// waits until it has been idle for <paramref name="MissedProbes"/> times <paramref name="MaxTimeout"/>.
/// </summary>
internal sealed record ProbeTuning(TimeSpan Timeout, TimeSpan MaxTimeout, int MissedProbes)
{
    /// <summary>Orleans' own ratio of the longest timeout to the first.</summary>
    private const int MaxTimeoutFactor = 4;

    /// <summary>A silo can pause for nine seconds, for example for a garbage collection.</summary>
    public static ProbeTuning Seeds { get; } = new(TimeSpan.FromMilliseconds(400), TimeSpan.FromSeconds(3), 3);

    /// <summary>
    /// Raft's elections do not depend on the probes, but a start does: it waits until crashed silos are declared dead.
    /// </summary>
    public static ProbeTuning SharedTable { get; } = new(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(8), 5);

    /// <summary>
    /// A slot moves only after its silo is declared dead, and its replicas are unavailable until then. So a silo that
    /// is cut off, or hangs, gets only three seconds. This tuning takes the place of the clustering's.
    /// </summary>
    public static ProbeTuning Slots { get; } = new(TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(1), 3);

    /// <summary>The application's own settings override the tuning, whatever the order of its calls.</summary>
    /// <param name="ofClustering">Null if the caller does not add the clustering.</param>
    public static void AddTo(IServiceCollection services, ProbeTuning? ofClustering = null)
    {
        if (ofClustering is not null) services.AddSingleton(ofClustering);
        if (services.Any(service => service.ImplementationType == typeof(Defaults))) return;
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<ClusterMembershipOptions>, Defaults>());
        services.AddSingleton<IPostConfigureOptions<ClusterMembershipOptions>, Defaults>();
    }

    private sealed class Defaults(IOptions<OrleansRaftOptions> store, ProbeTuning? ofClustering = null)
        : IConfigureOptions<ClusterMembershipOptions>, IPostConfigureOptions<ClusterMembershipOptions>
    {
        private ProbeTuning? Tuning => store.Value.Slots is null ? ofClustering : Slots;

        public void Configure(ClusterMembershipOptions options)
        {
            if (Tuning is not { } tuning) return;
            (options.ProbeTimeout, options.MaxProbeTimeout) = (tuning.Timeout, tuning.MaxTimeout);
            options.NumMissedProbesLimit = tuning.MissedProbes;
            if (ReferenceEquals(tuning, Slots)) options.TableRefreshTimeout = TimeSpan.FromSeconds(5);
        }

        /// <summary>
        /// Orleans refuses to start unless its three timeouts are in order. An application that raises only one of them
        /// must not be refused because of ours.
        /// </summary>
        public void PostConfigure(string? name, ClusterMembershipOptions options)
        {
            if (Tuning is not { } tuning) return;
            if (options.ProbeTimeout == tuning.Timeout && options.ProbeTimeout < options.MinProbeTimeout)
                options.ProbeTimeout = options.MinProbeTimeout;
            if (options.MaxProbeTimeout == tuning.MaxTimeout && options.MaxProbeTimeout < options.ProbeTimeout)
                options.MaxProbeTimeout = MaxTimeoutFactor * options.ProbeTimeout;
        }
    }
}
