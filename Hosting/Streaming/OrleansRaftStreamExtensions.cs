using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Providers.Streams.Common;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Streaming;
using Orleans.Runtime.Providers;
using Orleans.Streams;

namespace Orleans.Hosting;

/// <summary>Adds streams that keep their events in the store. The host also needs <c>UseOrleansRaft</c>.</summary>
public static class OrleansRaftStreamExtensions
{
    /// <summary>
    /// Adds a stream provider. When <c>OnNextAsync</c> returns, a majority of replicas has the event on disk, and every
    /// subscriber gets it at least once.
    /// </summary>
    /// <param name="name">The provider's name. Like the service id, it is part of every key.</param>
    /// <param name="configureOrleans">Sets what all of Orleans' streams have, such as the queue balancer.</param>
    public static ISiloBuilder AddOrleansRaftStreams(this ISiloBuilder builder, string name,
        Action<OrleansRaftStreamOptions>? configure = null,
            Action<ISiloPersistentStreamConfigurator>? configureOrleans = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        IServiceCollection services = builder.Services;
        if (AddPublisher(services, name, configure))
        {
            builder.AddPersistentStreams(name, AdapterOf, _ => { });
            AddAgentServices(services, name);
            Outboxes.AddTo(services);
            ListenForResumes(services, name);
        }
        configureOrleans?.Invoke(new Configurator(name, services));
        return builder;
    }

    /// <summary>
    /// Lets a client publish to the silos' stream provider of this name, and subscribe to its streams. If no silo has
    /// the provider under the client's service id, publishing throws <see cref="OrleansConfigurationException"/>.
    /// </summary>
    /// <param name="configure">A client uses only <c>IsOutage</c>, and <c>Queues</c> if no silo has stored that number
    /// yet.</param>
    public static IClientBuilder AddOrleansRaftStreams(this IClientBuilder builder, string name,
        Action<OrleansRaftStreamOptions>? configure = null,
        Action<IClusterClientPersistentStreamConfigurator>? configureOrleans = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (AddPublisher(builder.Services, name, configure))
        {
            builder.AddPersistentStreams(name, AdapterOf, _ => { });
            builder.Services.TryAddSingleton<ProviderCheck>();
            ListenForResumes(builder.Services, name);
        }
        configureOrleans?.Invoke(new Configurator(name, builder.Services));
        return builder;
    }

    /// <summary>Keeps the checkpoints of another stream provider, such as Event Hubs, in the store.</summary>
    public static void UseOrleansRaftCheckpoints(
        this ISiloPersistentStreamConfigurator configurator, Action<StreamQueueCheckpointerOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(configurator);
        var options = new StreamQueueCheckpointerOptions();
        configure?.Invoke(options);
        configurator.ConfigureComponent<IStreamQueueCheckpointerFactory>((services, name) => new RaftCheckpoints(
            services.GetStore(),
            ProviderKeys.Prefix("checkpoints", services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId,
                name),
            options));
    }

    private static QueueAdapter AdapterOf(IServiceProvider services, string name) =>
        services.GetRequiredKeyedService<QueueAdapter>(name);

    /// <returns>False if the provider was added before.</returns>
    private static bool AddPublisher(IServiceCollection services, string name,
        Action<OrleansRaftStreamOptions>? configure)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        services.AddCheckedOptions(name, configure, options => options.Validate());
        if (services.Any(service => service.ServiceType == typeof(Publisher) && name.Equals(service.ServiceKey)))
            return false;
        services.AddLateServices().AddKeyedSingleton(name,
            (provider, _) => ActivatorUtilities.CreateInstance<Publisher>(provider, name));
        services.AddKeyedSingleton(name,
            (provider, _) => new QueueAdapter(provider, provider.GetRequiredKeyedService<Publisher>(name)));
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IOutgoingGrainCallFilter, DeliveryFilter>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IIncomingGrainCallFilter, IncomingFilter>());
        services.AddKeyedSingleton(name, (provider, _) => new Announcements(
            provider.GetRequiredService<IClusterManifestProvider>(),
            Announcement.KeyOf(provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId, name)));
        services.AddSingleton(OrleansTie.CheckOf(StreamTies.All));
        return true;
    }

    private static void ListenForResumes(IServiceCollection services, string name) =>
        services.AddKeyedSingleton<IStreamProvider>(name, (provider, _) =>
            ActivatorUtilities.CreateInstance<PersistentStreamProvider>(provider, name,
                provider.GetOptionsByName<StreamPubSubOptions>(name),
                provider.GetOptionsByName<StreamLifecycleOptions>(name),
                new ResumeListener(provider.GetRequiredService<ILogger<PersistentStreamProvider>>(),
                    provider.GetRequiredKeyedService<Publisher>(name))));

    private static void AddAgentServices(IServiceCollection services, string name)
    {
        new OwnStreamProvider(name).AddTo(services);
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider => AdapterOf(provider, name));
        services.AddSingleton<IGrainPropertiesProvider>(
            provider => new Announcement(provider.GetRequiredService<IOptions<ClusterOptions>>(), name));
        services.AddKeyedSingleton<IFeedProvider>(name, (provider, _) => AdapterOf(provider, name));
        services.TryAddKeyedSingleton<IStreamQueueBalancer>(name, (provider, _) =>
            ActivatorUtilities.CreateInstance<QueueBalancer>(
                provider, Announcement.KeyOf(provider.GetRequiredKeyedService<Publisher>(name).Service, name)));
        services.AddSingleton<Job>(provider => new UnreadQueueJob(provider.GetRequiredKeyedService<Publisher>(name)));
        services.TryAddSingleton<AbsentSubscribers>();
        services.TryAddSingleton(provider => new OrleansPubSubs(provider.GetRequiredService(OrleansPubSubs.RuntimeType),
            provider.GetRequiredService<IOptionsMonitor<StreamPubSubOptions>>()));
        services.AddKeyedSingleton(name, (provider, _) => new KnownSubscribers(
            provider.GetRequiredKeyedService<Publisher>(name), provider.GetRequiredService<AbsentSubscribers>()));
        services.AddSingleton<Job>(provider => provider.GetRequiredKeyedService<KnownSubscribers>(name));
        services.AddKeyedSingleton<IMessageDeliveryBackoffProvider, Backoff>(name);
        services.PostConfigure<StreamLifecycleOptions>(
            name, options => options.StartStage = Math.Max(options.StartStage, QueueAdapter.AgentsStage));
        services.PostConfigure<StreamPullingAgentOptions>(name, options =>
        {
            // The provider itself fills each call, and decides when to give up on an event.
            (options.BatchContainerBatchSize, options.MaxEventDeliveryTime) = (1, Timeout.InfiniteTimeSpan);
            // The agent waits inside its call for messages. This period counts only while it registers a new stream.
            options.GetQueueMsgsTimerPeriod = TimeSpan.FromMilliseconds(4);
        });
    }

    private sealed class Backoff : IMessageDeliveryBackoffProvider
    {
        public TimeSpan Next(int attempt) => TimeSpan.FromMilliseconds(Math.Min(20 << Math.Min(attempt, 7), 2000));
    }

    private sealed class Configurator(string name, IServiceCollection services)
        : NamedServiceConfigurator(name, configure => configure(services)), ISiloPersistentStreamConfigurator,
            IClusterClientPersistentStreamConfigurator;
}
