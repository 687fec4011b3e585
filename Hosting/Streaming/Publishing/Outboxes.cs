using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Streaming;

/// <summary>Gives each activation of a silo its outbox.</summary>
internal sealed class Outboxes(Named<Publisher> publishers, Late<IGrainContextAccessor> contexts,
    Late<IClusterManifestProvider> manifests, IOptions<ClusterOptions> cluster, ILoggerFactory loggers,
    ProviderRuntime? runtime = null)
    : IOutboxes, IConfigureGrainContextProvider, IConfigureGrainContext
{
    private readonly ProviderRuntime _runtime = runtime ?? ProviderRuntime.System;

    public ILogger Logger { get; } = loggers.CreateLogger("Orleans.Raft.Streaming");

    public IOutbox Current => ActivationOutbox.Of(Contexts.GrainContext);

    /// <summary>The accessor depends on Orleans' catalog, which depends on this class.</summary>
    private IGrainContextAccessor Contexts => contexts.Value;

    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<Outboxes>();
        services.TryAddSingleton<IOutboxes>(provider => provider.GetRequiredService<Outboxes>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IConfigureGrainContextProvider, Outboxes>(
            provider => provider.GetRequiredService<Outboxes>()));
    }

    public Publisher PublisherOf(string provider) => publishers.Find(provider)
        ?? throw new InvalidOperationException($"The grain has migrated with events for the streams '{provider}', which "
            + "this silo lacks. Nothing was written.");

    /// <summary>Whether each silo that can host a grain has the providers of its events.</summary>
    public bool AllHostsHave(GrainType type, List<StagedEvent> events)
    {
        if (GenericGrainType.TryParse(type, out GenericGrainType generic))
            type = generic.GetUnconstructedGrainType().GrainType;
        string service = cluster.Value.ServiceId;
        string[] keys = [.. events.Select(staged => staged.Provider).Distinct()
            .Select(provider => Announcement.KeyOf(service, provider))];
        return manifests.Value.Current.Silos.Values
            .Where(silo => silo.Grains.ContainsKey(type))
            .All(silo => !keys.Except(Announcement.In(silo).Select(named => named.Key)).Any());
    }

    /// <summary>Warns if events are left when an activation has ended.</summary>
    public void AfterDeactivation(IGrainContext grain, Func<int> countStaged) => grain.Deactivated.ContinueWith(_ =>
    {
        if (countStaged() is > 0 and var count) StreamLog.LeftStaged(Logger, grain.GrainId, count);
    }, _runtime.Scheduler).Ignore();

    public bool TryGetConfigurator(
        GrainType grainType, GrainProperties properties, [NotNullWhen(true)] out IConfigureGrainContext? configurator)
    {
        // Stateless workers do not migrate, and their shared context has no lifecycle.
        bool migrates = properties.Properties.GetValueOrDefault(WellKnownGrainTypeProperties.PlacementStrategy)
            != "StatelessWorkerPlacement";
        configurator = migrates ? this : null;
        return migrates;
    }

    /// <summary>Orleans hands a migrated activation's data only to participants that exist before the grain does.</summary>
    public void Configure(IGrainContext context) =>
        context.ObservableLifecycle.AddMigrationParticipant(ActivationOutbox.Of(context));
}
