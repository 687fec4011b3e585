using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Shows other silos, in the manifest, which grain storages this one has in the store alone, and whether it
/// has its reminders there.</summary>
internal sealed class StorageManifest(IServiceCollection registered) : IGrainPropertiesProvider
{
    public static bool HasInStore(GrainManifest manifest, string name) =>
        SiloProperties.Read(manifest, PropertyOf(name)) is not null;

    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        if (!SiloProperties.AreOn(grainClass)) return;
        foreach (ServiceDescriptor own in OtherProviders.OwnAmong(registered))
        {
            string? name =
                own.ServiceType == typeof(IReminderTable) ? ElsewhereRow.Reminders : own.ServiceKey as string;
            if (name is not null && own == registered.LastOrDefault(
                service => service.ServiceType == own.ServiceType && Equals(service.ServiceKey, own.ServiceKey)))
                properties[PropertyOf(name)] = "1";
        }
    }

    private static string PropertyOf(string name) => $"orleans-raft-storage/{name}";
}
