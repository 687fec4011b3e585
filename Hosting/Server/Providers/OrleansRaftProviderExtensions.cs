using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.GrainDirectory;
using Orleans.Providers;
using Orleans.Raft.Backups;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.Server;
using Orleans.Runtime.Hosting;
using Orleans.Runtime.Placement;
using Orleans.Storage;
using Orleans.Transactions.Abstractions;

namespace Orleans.Hosting;

/// <summary>Adds providers that keep their data in the silos' replicated store. Each may be added repeatedly.</summary>
public static class OrleansRaftProviderExtensions
{
    private const string DefaultStorage = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME;
    private const string PubSubStorage = ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME;

    /// <summary>
    /// Uses the store for every <c>[PersistentState]</c> that does not name a storage provider. A write returns when a
    /// majority of replicas has it on disk.
    /// </summary>
    public static ISiloBuilder AddOrleansRaftGrainStorageAsDefault(
        this ISiloBuilder builder, Action<OrleansRaftGrainStorageOptions>? configure = null) =>
        builder.AddOrleansRaftGrainStorage(DefaultStorage, configure);

    /// <summary>Adds grain storage for <c>[PersistentState("state", name)]</c>. A write returns when a majority of
    /// replicas has it on disk.</summary>
    /// <param name="name">The provider's name. Like the service id, it is part of every key, so a renamed provider does
    /// not see the existing data.</param>
    public static ISiloBuilder AddOrleansRaftGrainStorage(
        this ISiloBuilder builder, string name, Action<OrleansRaftGrainStorageOptions>? configure = null)
    {
        ProviderServices.RequireStore(builder).AddStateStore(name, configure);
        builder.Services.AddGrainStorage(name, (services, _) =>
            ActivatorUtilities.CreateInstance<RaftGrainStorage>(
                services, services.GetRequiredKeyedService<StateStore>(name)));
        builder.Services.AddSingleton(new OwnProvider(builder.Services.Last(
            service => service.ServiceType == typeof(IGrainStorage) && service.IsKeyedService)));
        return builder;
    }

    /// <summary>
    /// Activates each grain on the silo that leads the group of its first state, which saves each write a message. This
    /// applies to the classes that have no placement attribute, once their states lie in two groups for each silo, and
    /// each of their silos leads some of those. Otherwise the silo's default placement applies.
    /// </summary>
    public static ISiloBuilder UseOrleansRaftStatePlacement(this ISiloBuilder builder)
    {
        ProviderServices.RequireStore(builder)
            .TryAddEnumerable(ServiceDescriptor.Singleton<IPlacementStrategyResolver, ImpliedStatePlacement>());
        return builder;
    }

    /// <summary>Turns reminders on and keeps them in the store, where they survive a restart of all silos.</summary>
    public static ISiloBuilder UseOrleansRaftReminders(this ISiloBuilder builder)
    {
        ProviderServices.RequireStore(builder).AddJob<MemberNamesJob>().AddSingleton<IReminderTable>(services =>
            new RaftReminderTable(new(services.GetStore), new GrainKeys("reminders", services.GetCluster().ServiceId),
                services.GetRequiredService<ProviderRuntime>(), BackupServices.GateOf(services, ServingPhase.Starting),
                services.GetRequiredService<BuildRecord>().RequireStoredAsync));
        builder.Services.AddSingleton(new OwnProvider(builder.Services[^1]));
        return builder.AddReminders();
    }

    /// <summary>
    /// Uses the store as the directory for all grains that do not name a directory. At most one activation of a grain
    /// is registered at any moment, even while silos join or die.
    /// </summary>
    public static ISiloBuilder AddOrleansRaftGrainDirectoryAsDefault(this ISiloBuilder builder) =>
        builder.AddOrleansRaftGrainDirectory(GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY);

    /// <summary>
    /// Adds a directory for grains with <c>[GrainDirectory(name)]</c>. At most one activation of a grain is registered
    /// at any moment, even while silos join or die.
    /// </summary>
    public static ISiloBuilder AddOrleansRaftGrainDirectory(this ISiloBuilder builder, string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ProviderServices.RequireStore(builder).AddJob<DirectorySweeper>().AddSingleton(Create);
        int start = builder.Services.Count;
        builder.Services.AddGrainDirectory(name, (services, _) => Create(services));
        // Orleans has added a service that starts whichever directory has this name. Ours needs no start, and one that
        // the application adds later under the same name would be started twice.
        foreach (ServiceDescriptor starter in builder.Services.Skip(start)
            .Where(service => service.ServiceType == typeof(ILifecycleParticipant<ISiloLifecycle>)).ToArray())
            builder.Services.Remove(starter);
        builder.Services.AddSingleton(
            new OwnDirectory(builder.Services.Last(service => service.ServiceType == typeof(IGrainDirectory))));
        return builder;

        RaftGrainDirectory Create(IServiceProvider services) => new(new(services.GetStore),
            new GrainKeys("directory", services.GetCluster().ServiceId, services.GetCluster().ClusterId, name),
            services.GetRequiredService<ILogger<RaftGrainDirectory>>(),
            services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping)
        { IsClosed = IsClosed(services.GetService<IStoreHost>()) };

        static Func<bool> IsClosed(IStoreHost? host) => () => host?.Gate.WhyClosed is not null;
    }

    /// <summary>
    /// Uses the store for every <c>[TransactionalState]</c> that does not name a storage provider. The silo also needs
    /// <c>UseTransactions()</c>.
    /// </summary>
    public static ISiloBuilder AddOrleansRaftTransactionalStateStorageAsDefault(
        this ISiloBuilder builder, Action<OrleansRaftTransactionalStateOptions>? configure = null) =>
        builder.AddOrleansRaftTransactionalStateStorage(DefaultStorage, configure);

    /// <summary>Adds storage for <c>[TransactionalState("state", name)]</c>. The silo also needs
    /// <c>UseTransactions()</c>.</summary>
    /// <param name="name">The provider's name. Like the service id, it is part of every key, so a renamed provider does
    /// not see the existing data.</param>
    public static ISiloBuilder AddOrleansRaftTransactionalStateStorage(
        this ISiloBuilder builder, string name, Action<OrleansRaftTransactionalStateOptions>? configure = null)
    {
        ProviderServices.RequireStore(builder).AddStateOptions(name, configure);
        builder.Services.AddKeyedSingleton<ITransactionalStateStorageFactory>(name, (services, _) =>
            ActivatorUtilities.CreateInstance<RaftTransactionalStorageFactory>(
                services, new GrainKeys("transactional", services.GetCluster().ServiceId, name),
                services.GetOptionsByName<OrleansRaftTransactionalStateOptions>(name),
                ActivatorUtilities.CreateInstance<MovedStates>(services, ElsewhereRow.Transactions + name)));
        builder.Services.AddSingleton(new OwnUnmovableProvider(ElsewhereRow.Transactions + name));
        if (name == DefaultStorage)
        {
            builder.Services.TryAddSingleton(
                services => services.GetRequiredKeyedService<ITransactionalStateStorageFactory>(name));
        }
        return builder;
    }

    /// <summary>Registers an <c>IDistributedCache</c> that keeps its entries in the store, with absolute and sliding
    /// expiry. HybridCache and ASP.NET Core sessions use it.</summary>
    public static ISiloBuilder AddOrleansRaftDistributedCache(
        this ISiloBuilder builder, Action<OrleansRaftCacheOptions>? configure = null)
    {
        ProviderServices.RequireStore(builder).AddOrleansRaftDistributedCache(configure);
        return builder;
    }

    /// <summary>Registers an <c>IDistributedLockProvider</c> whose locks expire when their holder dies. Inject it as
    /// <see cref="RaftLockProvider"/> for fencing tokens and leader election.</summary>
    public static ISiloBuilder AddOrleansRaftDistributedLocks(
        this ISiloBuilder builder, Action<OrleansRaftLockOptions>? configure = null)
    {
        ProviderServices.RequireStore(builder).AddOrleansRaftDistributedLocks(configure);
        return builder;
    }

    /// <summary>Adds the default grain storage, the streams' storage, reminders and the directory, each only if the silo
    /// has none yet. One that is added later replaces ours, because the last registration of a service counts.</summary>
    internal static ISiloBuilder AddMissingProviders(this ISiloBuilder builder)
    {
        IServiceCollection services = ProviderServices.RequireStore(builder);
        if (!services.Has<IGrainStorage>(DefaultStorage)) builder.AddOrleansRaftGrainStorageAsDefault();
        if (!services.Has<IGrainStorage>(PubSubStorage)) builder.AddOrleansRaftGrainStorage(PubSubStorage);
        if (!services.Has<IReminderTable>()) builder.UseOrleansRaftReminders();
        if (!services.Has<IGrainDirectory>(GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY))
            builder.AddOrleansRaftGrainDirectoryAsDefault();
        return builder.AddReminders();
    }
}
