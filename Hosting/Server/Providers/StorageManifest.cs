using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>Shows other silos, in the manifest, which grain storages this one has in the store alone.</summary>
internal sealed class StorageManifest(IServiceCollection registered) : IGrainPropertiesProvider
{
    public static bool HasInStore(GrainManifest manifest, string name) =>
        SiloProperties.Read(manifest, PropertyOf(name)) is not null;

    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        if (!SiloProperties.AreOn(grainClass)) return;
        foreach (ServiceDescriptor storage in OtherProviders.OwnAmong(registered))
        {
            if (storage.ServiceKey is string name && storage == registered.LastOrDefault(
                service => service.ServiceType == typeof(IGrainStorage) && name.Equals(service.ServiceKey)))
                properties[PropertyOf(name)] = "1";
        }
    }

    private static string PropertyOf(string name) => $"orleans-raft-storage/{name}";
}
