using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.EventSourcing;
using Orleans.Providers;
using Orleans.Raft.Common;
using Orleans.Raft.EventSourcing;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Serialization.TypeSystem;

// Orleans has no section for log consistency providers, so this one has a type of its own in the nearest section.
[assembly: RegisterProvider(ProviderSection.Type + "EventStore", "Journaling", "Silo",
    typeof(OrleansRaftEventStoreExtensions.ConfiguredEventStore))]

namespace Orleans.Hosting;

/// <summary>Keeps the events of <c>JournaledGrain</c> in the silos' replicated store.</summary>
public static class OrleansRaftEventStoreExtensions
{
    /// <summary>Uses the store for every <c>JournaledGrain</c> that does not name a log consistency provider.</summary>
    public static ISiloBuilder AddOrleansRaftEventStoreAsDefault(
        this ISiloBuilder builder, Action<OrleansRaftEventStoreOptions>? configure = null) =>
        builder.AddOrleansRaftEventStore(ProviderConstants.DEFAULT_LOG_CONSISTENCY_PROVIDER_NAME, configure);

    /// <summary>
    /// Adds an event store for grains with <c>[LogConsistencyProvider(ProviderName = name)]</c>. An event is confirmed
    /// when a majority of replicas has it on disk.
    /// </summary>
    /// <param name="name">The provider's name. Like the service id, it is part of every key.</param>
    public static ISiloBuilder AddOrleansRaftEventStore(
        this ISiloBuilder builder, string name, Action<OrleansRaftEventStoreOptions>? configure = null)
    {
        ProviderServices.RequireStore(builder).AddStateOptions(name, configure);
        // Only Orleans' own providers can add the services that all need. The last provider of a name counts.
        builder.AddStateStorageBasedLogConsistencyProvider(name);
        builder.Services.AddKeyedSingleton<ILogViewAdaptorFactory>(name, (services, _) => new EventStore(
            services.GetStore(), new GrainKeys("events", services.GetCluster().ServiceId, name),
            services.GetOptionsByName<OrleansRaftEventStoreOptions>(name), services.GetRequiredService<ProviderRuntime>(),
            services.GetRequiredService<TypeResolver>(), ActivatorUtilities.CreateInstance<SnapshotLog>(services),
            ActivatorUtilities.CreateInstance<MovedStates>(services, ElsewhereRow.Events + name)));
        builder.Services.AddSingleton(new OwnUnmovableProvider(ElsewhereRow.Events + name));
        builder.Services.AddSingleton<RehearsedRows>(
            services => trials => ActivatorUtilities.CreateInstance<EventRows>(services, name, trials));
        return builder;
    }

    /// <summary>Orleans calls this for each section <c>Orleans:Journaling:NAME</c> of this type.</summary>
    internal sealed class ConfiguredEventStore : IProviderBuilder<ISiloBuilder>
    {
        public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
        {
            configurationSection.RefuseKeysExcept(nameof(OrleansRaftEventStoreOptions.SnapshotEvery),
                nameof(OrleansRaftEventStoreOptions.KeepEvents), nameof(OrleansRaftEventStoreOptions.MaxStateBytes));
            builder.AddOrleansRaftEventStore(name!, configurationSection.Bind);
        }
    }
}
