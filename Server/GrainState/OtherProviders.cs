using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>The registration of a grain storage or a reminder table in the store.</summary>
internal sealed record OwnProvider(ServiceDescriptor Registration);

/// <summary>Finds this silo's providers that keep their data outside the store, and have no move. Orleans' memory
/// providers do not count, because they have no data to lose.</summary>
internal sealed class OtherProviders(IServiceCollection registered, IServiceProvider services)
{
    private bool? _hasReminders;

    public string[] Storages => field ??= [.. registered
        .Where(service => service.ServiceType == typeof(IGrainStorage) && service.ServiceKey is string)
        .GroupBy(service => (string)service.ServiceKey!)
        .Where(named => named.Key != OrleansRaftOptions.SlotStorage && !IsOwn(named.Last()) && IsOtherStorage(named.Key))
        .Select(named => named.Key)];

    public bool HasReminders => _hasReminders ??= ReminderTable is { } table && !IsOwn(table)
        && ClassOf(services.GetService<IReminderTable>) is { Name: not "InMemoryReminderTable" } type
        && (IsOfOrleans(type) || (!IsOurs(type) && !Own.Any(own => own.ServiceType == table.ServiceType)));

    /// <summary>Whether the reminders are in the store, without a move.</summary>
    public bool HasOwnReminders => ReminderTable is { } table && IsOwn(table);

    /// <summary>The storages, or <see cref="ElsewhereRow.Reminders"/>, whose data may stay behind.</summary>
    public string[] BeginningEmpty => services.GetOptions<OrleansRaftSiloOptions>().BeginEmpty?
        .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [];

    /// <summary>The store's own registrations, also those that the application has since replaced with a wrapper.</summary>
    private IEnumerable<ServiceDescriptor> Own => registered.Where(service => !service.IsKeyedService)
        .Select(service => service.ImplementationInstance).OfType<OwnProvider>().Select(own => own.Registration);

    private ServiceDescriptor? ReminderTable =>
        registered.LastOrDefault(service => service.ServiceType == typeof(IReminderTable) && !service.IsKeyedService);

    public static string HowToBeginEmpty(string name) => $"To do without them, add '{name}' to the setting "
        + $"{OrleansRaftSiloOptions.Section}:{nameof(OrleansRaftSiloOptions.BeginEmpty)}.";

    public ElsewhereRow RowOf(string name) => new(ProviderKeys.Part(services.GetCluster().ServiceId), ProviderKeys.Part(name));

    /// <summary>Whether another provider has this data, although this silo has neither that provider nor a move.</summary>
    /// <param name="name">A storage's name, or <see cref="ElsewhereRow.Reminders"/>.</param>
    public async Task<bool> LeavesBehindAsync(string name, CancellationToken token) =>
        !BeginningEmpty.Contains(name) && await RowOf(name).IsUnmovedAsync(services.GetStore(), token)
        && !Storages.Contains(name);

    private static bool IsOurs(Type type) => type.Namespace is "Orleans.Raft.Server" or "Orleans.Raft.Migration";

    private static bool IsOfOrleans(Type type) => type.Assembly.GetName().Name is { } name
        && name.StartsWith("Orleans.", StringComparison.Ordinal) && !name.StartsWith("Orleans.Raft", StringComparison.Ordinal);

    private static Type? ClassOf(Func<object?> resolve)
    {
        try
        {
            return resolve()?.GetType();
        }
#pragma warning disable CA1031 // A provider that cannot be made serves nothing, and its first user gets the exception.
        catch (Exception)
#pragma warning restore CA1031
        {
            return null;
        }
    }

    private bool IsOwn(ServiceDescriptor provider) => Own.Contains(provider);

    /// <remarks>If the store has a storage of that name too, a class of the application may be a wrapper around it.</remarks>
    private bool IsOtherStorage(string name) => ClassOf(() => services.GetKeyedService<IGrainStorage>(name)) is { } type
        && !IsOurs(type) && !type.Name.StartsWith("MemoryGrainStorage", StringComparison.Ordinal)
        && (IsOfOrleans(type) || !registered.Has<GrainStorageName>(ProviderKeys.Part(name)));
}
