using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Serialization.Configuration;

namespace Orleans.Raft.Client;

/// <summary>Speeds up the Orleans client's startup by removing steps that <c>kv</c> does not need.</summary>
internal static class QuickStart
{
    public static void RemoveUnusedServices(IServiceCollection services)
    {
        foreach (ServiceDescriptor unused in services.Where(IsUnused).ToArray()) services.Remove(unused);
    }

    private static bool IsUnused(ServiceDescriptor service) =>
        // This validator builds a serializer for every parameter of every grain method. Silos make the same check.
        service.ImplementationType == typeof(SerializerConfigurationValidator)
        // Serializer metadata for types that only silos exchange. Their assembly is a dependency of the package that
        // --database needs.
        || (service.ServiceType == typeof(IConfigureOptions<TypeManifestOptions>)
            && service.ImplementationType?.Assembly.GetName().Name == "Orleans.Runtime");
}
