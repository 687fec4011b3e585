using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Backups;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>The registration of a grain storage or a reminder table in the store.</summary>
internal sealed record OwnProvider(ServiceDescriptor Registration);

/// <summary>Finds where this silo keeps grain states and reminders. Orleans' memory providers do not count as other
/// providers, because they have no data to lose.</summary>
internal sealed class OtherProviders(IServiceCollection registered, IServiceProvider services)
{
    /// <summary>The grain storages that keep their states outside the store, and have no move.</summary>
    public string[] Storages => field ??= [.. registered
        .Where(service => service.ServiceType == typeof(IGrainStorage) && service.ServiceKey is string)
        .GroupBy(service => (string)service.ServiceKey!)
        .Where(named => named.Key != OrleansRaftOptions.SlotStorage && !IsOwn(named.Last()) && IsOtherStorage(named.Key))
        .Select(named => named.Key)];

    public string[] MovingStorages => field ??= [.. services.GetKeyedServices<GrainStorageName>(KeyedService.AnyKey)
        .Select(storage => storage.Name)
        .Where(name => !IsOwn(registered.Last(its => its.ServiceType == typeof(IGrainStorage) && name.Equals(its.ServiceKey)))
            && Resolve(() => services.GetKeyedService<IGrainStorage>(name)) is IMovingStorage)];

    /// <summary>The reminders, and the grain storages that are not the store's alone.</summary>
    public SiloProvider[] All => field ??=
    [
        .. FindReminders() is { } use ? [new SiloProvider(ElsewhereRow.Reminders, use)] : Array.Empty<SiloProvider>(),
        .. Storages.Select(name => new SiloProvider(name, ProviderUse.Other)),
        .. MovingStorages.Select(name => new SiloProvider(name, ProviderUse.Moving)),
    ];

    /// <summary>The names, as in <see cref="SiloProvider"/>, whose data may stay behind.</summary>
    public string[] BeginningEmpty => services.GetRequiredService<BackupSettings>().BeginEmpty;

    private IEnumerable<ServiceDescriptor> Own => OwnAmong(registered);

    private ServiceDescriptor? ReminderTable =>
        registered.LastOrDefault(service => service.ServiceType == typeof(IReminderTable) && !service.IsKeyedService);

    /// <summary>The store's own registrations, also those that the application has replaced with a wrapper.</summary>
    public static IEnumerable<ServiceDescriptor> OwnAmong(IServiceCollection all) => all
        .Where(service => !service.IsKeyedService)
        .Select(service => service.ImplementationInstance).OfType<OwnProvider>().Select(own => own.Registration);

    public static string HowToBeginEmpty(string name) => $"To do without them, add '{name}' to the setting "
        + $"{OrleansRaftSiloOptions.Section}:{nameof(OrleansRaftSiloOptions.BeginEmpty)}.";

    public MoveGuard NewGuard() => NewGuard(services);

    /// <summary>A host that has the providers but no store of its own has no instance of this class.</summary>
    public static MoveGuard NewGuard(IServiceProvider services) => new(
        services.GetService<RecordStore>() ?? new RecordStore(services.GetStore()), services.GetCluster().ServiceId,
        services.GetService<OtherProviders>()?.BeginningEmpty ?? []);

    public static bool IsOfOrleans(Type type) => type.Assembly.GetName().Name is { } name
        && name.StartsWith("Orleans.", StringComparison.Ordinal) && !name.StartsWith("Orleans.Raft", StringComparison.Ordinal);

    /// <returns>Null if the provider cannot be made.</returns>
    public static object? Resolve(Func<object?> resolve)
    {
        try
        {
            return resolve();
        }
#pragma warning disable CA1031 // A provider that cannot be made serves nothing, and its first user gets the exception.
        catch (Exception)
#pragma warning restore CA1031
        {
            return null;
        }
    }

    private static bool IsOurs(Type type) => type.Namespace is "Orleans.Raft.Server" or "Orleans.Raft.Migration";

    private ProviderUse? FindReminders() => ReminderTable is not { } table ? null
        : IsOwn(table) ? ProviderUse.Own
        : Resolve(services.GetService<IReminderTable>)?.GetType() switch
        {
            null or { Name: "InMemoryReminderTable" } => null,
            // A move of the default storage registers the store's table once more.
            var type when type == typeof(RaftReminderTable) => ProviderUse.Own,
            var type when IsOurs(type) => ProviderUse.Moving,
            var type when IsOfOrleans(type) || !Own.Any(own => own.ServiceType == table.ServiceType) => ProviderUse.Other,
            _ => null,
        };

    public bool IsOwn(ServiceDescriptor provider) => Own.Contains(provider);

    /// <remarks>If the store has a storage of that name too, a class of the application may be a wrapper around it.</remarks>
    private bool IsOtherStorage(string name) =>
        Resolve(() => services.GetKeyedService<IGrainStorage>(name))?.GetType() is { } type
        && !IsOurs(type) && !type.Name.StartsWith("MemoryGrainStorage", StringComparison.Ordinal)
        && (IsOfOrleans(type) || !registered.Has<GrainStorageName>(ProviderKeys.Part(name)));
}
