using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Web;

// This namespace, unlike that of Data Protection, needs no using directive in a web application.
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Keeps the keys of ASP.NET Core's Data Protection in the store.</summary>
public static class OrleansRaftDataProtectionExtensions
{
    /// <summary>
    /// Makes all hosts of the cluster share their keys, so that sessions, logins and antiforgery tokens are valid on
    /// each of them. The keys never expire from the store, and are part of its backups. Every client with access to
    /// data can read them, unless one of the <c>ProtectKeysWith</c> methods encrypts them.
    /// </summary>
    /// <remarks>
    /// Call it after <c>UseOrleans</c> or <c>UseOrleansClient</c>, so that the host's start can read the keys.
    /// </remarks>
    /// <param name="name">Applications that share a store but not their keys need different names.</param>
    public static IDataProtectionBuilder PersistKeysToOrleansRaft(this IDataProtectionBuilder builder,
        string name = "default")
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        IServiceCollection services = builder.Services;
        // AddSession and AddAuthentication register the service that reads the keys, possibly before the silo's.
        foreach (ServiceDescriptor reader in services.Where(IsKeyRingReader).ToArray())
        {
            services.Remove(reader);
            services.Add(reader);
        }
        var early = new EarlyKeyRingRead();
        if (!services.Any(service => service.ServiceType == typeof(IKeyValueStore)))
            services.AddSingleton<IHostedService>(early);
        services.AddOptions<KeyManagementOptions>().Configure<IServiceProvider>((options, provider) =>
            options.XmlRepository = new KeyRingRepository(() =>
            {
                early.ThrowIfTooEarly();
                // Data Protection blocks the host's start or a request's thread until this call has failed.
                return provider.GetService<StoreClosure>()?.Reason is { } reason
                    ? throw new UnavailableException(
                        $"The keys of Data Protection cannot be used: {reason.TrimEnd('.')}.")
                    : provider.GetStore();
            }, name, ProviderRuntime.System));
        return builder;
    }

    private static bool IsKeyRingReader(ServiceDescriptor service) => service.ServiceType == typeof(IHostedService)
        && !service.IsKeyedService && service.ImplementationType?.Assembly == typeof(IDataProtectionBuilder).Assembly;
}
