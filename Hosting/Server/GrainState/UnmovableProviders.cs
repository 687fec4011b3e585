using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Storage;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Server;

/// <summary>The registration of one of the store's providers for transactional states, events or journals.</summary>
/// <param name="Name">As in <see cref="SiloProvider"/>.</param>
internal sealed record OwnUnmovableProvider(string Name);

/// <summary>Finds where this silo keeps transactional states, events, and journals with their durable jobs. These have no
/// move of their own.</summary>
internal sealed class UnmovableProviders(IServiceCollection registered, IServiceProvider services, OtherProviders others)
{
    private const string Default = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME;
    private const string JournalProvider = "Orleans.Journaling.IJournalStorageProvider";

    // The interfaces are named by text, because a silo that has only the store lacks their packages.
    private static readonly (string Prefix, string Interface, string Data)[] Kinds =
    [
        (ElsewhereRow.Transactions, typeof(ITransactionalStateStorageFactory).FullName!, "transactional states"),
        (ElsewhereRow.Events, "Orleans.EventSourcing.ILogViewAdaptorFactory", "journaled grains"),
        (ElsewhereRow.Journals, JournalProvider, "journals and durable jobs"),
    ];

    /// <summary>Unlike <see cref="All"/>, this creates no provider.</summary>
    public bool MayHaveAny => HasTransactions || Kinds.Any(kind => RegistrationsOf(kind.Interface).Any());

    public SiloProvider[] All => field ??= [.. Kinds.SelectMany(kind => Find(kind.Prefix, kind.Interface))];

    private bool HasTransactions =>
        registered.Any(service => service.ServiceType == typeof(INamedTransactionalStateStorageFactory));

    private IEnumerable<string> GrainStorages => registered.Where(service => service.ServiceType == typeof(IGrainStorage))
        .Select(service => service.ServiceKey).OfType<string>().Distinct();

    /// <summary>The message of <see cref="ProviderRefusal.NotMoved"/>.</summary>
    public static string Explain(string name)
    {
        (string prefix, _, string data) = Kinds.First(kind => name.StartsWith(kind.Prefix, StringComparison.Ordinal));
        return $"This silo would keep the {data} of the provider '{name[prefix.Length..]}' in the store, but earlier silos kept "
            + "them in another provider, and they would begin empty. Give all silos the provider that they had for them. "
            + OtherProviders.HowToBeginEmpty(name);
    }

    private IEnumerable<ServiceDescriptor> RegistrationsOf(string type) =>
        registered.Where(service => HasName(service.ServiceType, type) && service.ServiceKey is null or string);

    /// <inheritdoc cref="OrleansJournaling.Contains"/>
    private static bool HasName(Type service, string name) => name == JournalProvider
        ? OrleansJournaling.Contains(service) && service.FullName == name
        : service.FullName == name;

    private IEnumerable<SiloProvider> Find(string prefix, string type)
    {
        ILookup<string, (Type Interface, object Instance)> providers = RegistrationsOf(type)
            .DistinctBy(service => service.ServiceKey)
            .Select(service => (Name: (string?)service.ServiceKey ?? Default, Interface: service.ServiceType,
                Instance: OtherProviders.Resolve(() => services.GetKeyedService(service.ServiceType, service.ServiceKey))))
            .Where(provider => provider.Instance is not null)
            .ToLookup(provider => provider.Name, provider => (provider.Interface, provider.Instance!));
        // Without a provider, Orleans keeps such data in a grain storage.
        IEnumerable<SiloProvider> fallbacks = prefix switch
        {
            ElsewhereRow.Transactions when HasTransactions =>
                GrainStorages.Where(name => !providers.Contains(name)).SelectMany(name => InStorages(prefix + name, [name])),
            ElsewhereRow.Events when providers.Count > 0 && !providers.Contains(Default) =>
                InStorages(prefix + Default, GrainStorages),
            _ => [],
        };
        return providers.SelectMany(named => Classify(prefix + named.Key, [.. named])).Concat(fallbacks);
    }

    /// <param name="providers">The default provider may be registered both with its name and without.</param>
    private IEnumerable<SiloProvider> Classify(string name, (Type Interface, object Instance)[] providers)
    {
        // If the store has a provider of that name too, a class of the application may be a wrapper around it.
        if (services.GetServices<OwnUnmovableProvider>().Contains(new(name))
            && !providers.Any(provider => OtherProviders.IsOfOrleans(provider.Instance.GetType())))
            return [new(name, ProviderUse.Own)];
        if (providers.All(provider => provider.Interface.GetProperty("UsesStorageProvider")?.GetValue(provider.Instance) is true))
            return InStorages(name, GrainStorages);
        return providers.All(provider => provider.Instance.GetType().Name == "VolatileJournalStorageProvider")
            ? []
            : [new(name, ProviderUse.Other)];
    }

    private IEnumerable<SiloProvider> InStorages(string name, IEnumerable<string> storages)
    {
        if (storages.Intersect([.. others.Storages, .. others.MovingStorages]).ToArray() is [_, ..] outside)
            yield return new(name, ProviderUse.InOtherStorage, outside);
        if (storages.Except(others.Storages).Any(storage => registered.Has<GrainStorageName>(ProviderKeys.Part(storage))))
            yield return new(name, ProviderUse.InOwnStorage);
    }
}
