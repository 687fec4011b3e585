using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Configuration;
using Orleans.LeaseProviders;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;
using Orleans.Storage;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Server;

/// <summary>Registers and resolves the services that several providers share.</summary>
internal static class ProviderServices
{
    /// <summary>
    /// Adds the services that every provider needs. Also adds the store, unless the application sets up its own.
    /// </summary>
    public static IServiceCollection RequireStore(ISiloBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        AddShared(builder);
        RequireStoreForStreams(builder);
        return builder.Services;
    }

    /// <summary>Streams are a provider too, but their package cannot call <see cref="RequireStore"/>.</summary>
    public static void RequireStoreForStreams(ISiloBuilder builder) =>
        OwnStreamProvider.SetUpWith(builder.Services, () => AddShared(builder).AddTypeCheck());

    /// <summary>A rehearsal needs these even if the silo has no storage that uses the default JSON.</summary>
    private static void AddCodecs(IServiceCollection services)
    {
        services.TryAddSingleton<StateJsonLog>();
        services.TryAddSingleton<MemberNames>();
        services.TryAddSingleton<StateCodecs>();
        services.TryAddSingleton<SystemTextJsonStates>();
    }

    private static IServiceCollection AddShared(ISiloBuilder builder)
    {
        bool hasOwnStore = builder.Services.Has<IKeyValueStore>() && !builder.Services.Has<StoreElsewhere>();
        if (builder.Services.Has<ExplicitStore>() || !hasOwnStore) builder.AddApplicationStore();
        // Otherwise a grain's caller would get a serialization error instead of the store's exception.
        builder.Configure<ExceptionSerializationOptions>(
            options => options.SupportedNamespacePrefixes.Add(typeof(KeyValueException).Namespace!));
        builder.Services.TryAddSingleton(services =>
            new RecordStore(services.GetStore(), services.GetRequiredService<ProviderRuntime>()));
        if (!builder.Services.Any(service => typeof(StatePlacement).Equals(service.ServiceKey)))
            builder.AddPlacementDirector<StatePlacement, StatePlacementDirector>();
        builder.Services.AddLateServices().TryAddSingleton<OwnDeath>();
        builder.Services.TryAddSingleton(services =>
        {
            var written = new WrittenRows(WrittenRows.DefaultOwnBytes);
            if (services.GetService<SiloNodes>() is { } nodes) nodes.Memory.LendTo(written, nodes.Options.Replica);
            return written;
        });
        builder.Services.TryAddSingleton<GrainClasses>();
        builder.Services.TryAddSingleton<ManifestArrival>();
        builder.Services.TryAddSingleton<SiloStates>();
        builder.Services.TryAddSingleton<EmptyAnswers>();
        builder.Services.TryAddSingleton<StateQueries>();
        builder.Services.TryAddSingleton<SiloStateCalls>();
        builder.Services.TryAddSingleton<IGrainStates>(services =>
            new Common.GrainStates(
                services.GetRequiredService<SiloStateCalls>(), services.GetRequiredService<IGrainFactory>()));
        builder.Services.TryAddSingleton<Common.RemoteFeedDecoder>();
        builder.Services.TryAddSingleton<IFeedDecoder, SiloFeedDecoder>();
        builder.Services.TryAddSingleton<ILeaseProvider>(services => new RaftLeaseProvider(
            new(services.GetStore), services.GetCluster().ServiceId, services.GetRequiredService<ProviderRuntime>()));
        builder.Services.TryAddEnumerable(
            ServiceDescriptor.Singleton<Metadata.IGrainPropertiesProvider>(new StorageManifest(builder.Services)));
        builder.Services.TryAddSingleton<BuildKinds>();
        builder.Services.TryAddSingleton<DeclaredKinds>();
        builder.Services.TryAddSingleton<StoredRoots>();
        builder.Services.TryAddSingleton<BuildRecord>();
        builder.Services.TryAddSingleton<RenameSearch>();
        builder.Services.TryAddSingleton<RenameCheck>();
        AddCodecs(builder.Services);
        builder.Services.TryAddSingleton<IRehearsal, Rehearsal>();
        RehearsalGate.AddTo(builder.Services, builder.Configuration);
        return builder.Services.AddJob<ChunkSweeper>();
    }

    /// <summary>Adds what a grain storage needs, beside the storage itself.</summary>
    public static void AddStateStore(
        this IServiceCollection services, string name, Action<OrleansRaftGrainStorageOptions>? configure)
    {
        services.AddStateOptions(name, configure);
        services.TryAddKeyedSingleton(ProviderKeys.Part(name), new GrainStorageName(name));
        services.TryAddKeyedSingleton(name, (provider, _) => new StateStore(provider.GetRequiredService<SiloStates>(),
            name, provider.GetOptionsByName<OrleansRaftGrainStorageOptions>(name)));
        services.TryAddSingleton<IndexBuilds>();
        services.AddJob<KeyMoveJob>().AddJob<IndexJob>().AddJob<DeadlineJob>().AddJob<ExpiryJob>().AddJob<RecorderJob>();
        services.TryAddSingleton<ExpiringActivations>();
        services.AddJob<EmptyRowJob>().AddJob<LostNoticeJob>();
        if (services.Has<ReminderNotices>()) return;
        services.AddSingleton<ReminderNotices>().AddSingleton<ReminderNoticeJob.Owners>().AddJob<ReminderNoticeJob>();
        services.AddSingleton<IConfigureGrainContextProvider, ActivationWrites.Provider>();
        services.AddSingleton(OrleansTie.CheckOf(StateBridges.Ties));
        AtomicClasses.AddTo(services);
        services.AddSingleton<CallCapture>().AddSingleton<SiloCalls>().AddSingleton<CallCheck>();
        services.AddSingleton<AtomicTypes>().AddJob<StagedCallJob>();
        services.AddKeyedTransient<IGrainExtension, StagedCallTarget>(typeof(IStagedCallTarget));
        services.AddSingleton<IAttributeToFactoryMapper<PersistentDictionaryAttribute>, SiloCollections>();
        services.AddSingleton<IConfigurationValidator, DeclaredCollection.Validator>().AddJob<ClearedEntriesJob>();
    }

    public static void AddStateOptions<T>(this IServiceCollection services, string name, Action<T>? configure)
        where T : OrleansRaftStateOptions
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        services.AddCheckedOptions(name, configure, options => options.Validate());
        services.AddTypeCheck();
        // A copier of the application stays. Orleans adds its own only if there is none.
        if (services.LastOrDefault(service => service.ServiceType == typeof(ITransactionDataCopier<>)) is not { } copier
            || copier.ImplementationType?.Assembly == typeof(ITransactionDataCopier<>).Assembly)
            services.AddSingleton(typeof(ITransactionDataCopier<>), typeof(TransactionalCopier<>));
        services.AddOptions<T>(name).PostConfigure<IServiceProvider>((options, provider) =>
        {
            options.GrainStorageSerializer ??= provider.GetKeyedService<IGrainStorageSerializer>(name)
                ?? provider.GetRequiredKeyedService<IGrainStorageSerializer>(
                    UsesOrleansJson(services) ? OrleansRaftStateOptions.JsonSerializerKey : null);
            options.TypeCheck = provider.GetRequiredService<ITypeCheck>();
            options.Build = provider.GetRequiredService<BuildRecord>();
            options.FormerSerializerOf ??=
                options.DefaultFormerSerializerOf = FormerSerializers.Of(options.GrainStorageSerializer, provider);
        });
    }

    /// <summary>Makes the silo store its types, and compare them with the stored ones when it starts.</summary>
    public static IServiceCollection AddTypeCheck(this IServiceCollection services)
    {
        services.TryAddKeyedSingleton<IGrainStorageSerializer, StateJson>(OrleansRaftStateOptions.JsonSerializerKey);
        if (!services.Has<TypeCheck>()) FindMovedClasses(services);
        services.TryAddSingleton(NewRecorder);
        services.TryAddSingleton<StateSurvey>();
        services.TryAddSingleton<TypeCheck>();
        services.TryAddSingleton<ITypeCheck>(provider => provider.GetRequiredService<TypeCheck>());
        services.TryAddSingleton<IEventTypes, EventTypes>();
        return services.AddJob<MemberNamesJob>();
    }

    /// <summary>Whether a provider of the given kind and name is registered.</summary>
    public static bool Has<T>(this IServiceCollection services, string name) =>
        services.Any(service => service.ServiceType == typeof(T) && name.Equals(service.ServiceKey));

    public static TypeRecorder NewRecorder(IServiceProvider services)
    {
        var codecs = services.GetRequiredService<StateCodecs>();
        var histories = new TypeHistories(services.GetStore(), services.GetCluster().ServiceId, codecs.Log);
        return new(codecs, histories, DeclaredTypes.FindMarked(services.GetOptions<TypeManifestOptions>()));
    }

    /// <summary>Wraps Orleans' resolver of types. One that the application has registered as an object stays.</summary>
    private static void FindMovedClasses(IServiceCollection services)
    {
        ServiceDescriptor? present = services.LastOrDefault(service => service.ServiceType == typeof(TypeResolver));
        if (present is not { IsKeyedService: false, ImplementationInstance: null }) return;
        services.AddSingleton<TypeResolver>(provider => new MovedClassResolver((TypeResolver)(
            present.ImplementationFactory?.Invoke(provider)
            ?? ActivatorUtilities.CreateInstance(provider, present.ImplementationType!))));
    }

    private static bool UsesOrleansJson(IServiceCollection services) =>
        services.Last(service => service.ServiceType == typeof(IGrainStorageSerializer) && !service.IsKeyedService)
            .ImplementationType == typeof(JsonGrainStorageSerializer);
}
