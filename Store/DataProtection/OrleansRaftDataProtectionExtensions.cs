using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.DataProtection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

// This namespace, unlike that of Data Protection, needs no using directive in a web application.
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Keeps the keys of ASP.NET Core's Data Protection in the store.</summary>
public static class OrleansRaftDataProtectionExtensions
{
    /// <summary>
    /// Makes all hosts of the cluster share their keys, so that sessions, logins and antiforgery tokens are valid on
    /// each of them. The keys never expire from the store, and are part of its backups. The cluster's secret encrypts
    /// them, unless one of the <c>ProtectKeysWith</c> methods does.
    /// </summary>
    /// <remarks>
    /// Call it after <c>UseOrleans</c> or <c>UseOrleansClient</c>, so that the host's start can read the keys.
    /// </remarks>
    /// <param name="name">Applications that share a store but not their keys need different names.</param>
    public static IDataProtectionBuilder PersistKeysToOrleansRaft(this IDataProtectionBuilder builder,
        string name = "default") => Add(builder, name, importFrom: null);

    /// <inheritdoc cref="PersistKeysToOrleansRaft(IDataProtectionBuilder, string)"/>
    /// <param name="importFrom">
    /// The folder in which the application kept its keys before. Each of its keys and revocations is copied into the
    /// store once, before any key is used. After the first import, the folder may be missing.
    /// </param>
    public static IDataProtectionBuilder PersistKeysToOrleansRaft(this IDataProtectionBuilder builder,
        DirectoryInfo importFrom, string name = "default")
    {
        ArgumentNullException.ThrowIfNull(importFrom);
        return Add(builder, name, importFrom);
    }

    private static IDataProtectionBuilder Add(IDataProtectionBuilder builder, string name, DirectoryInfo? importFrom)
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
        bool startsBeforeStore = !services.Any(
            service => service.ServiceType == typeof(IKeyValueStore) && !service.IsKeyedService);
        ProviderRuntime runtime = ProviderRuntime.System;
        services.AddSingleton(provider => new KeyRingLifetime(provider, startsBeforeStore));
        services.AddSingleton<IHostedService>(provider => provider.GetRequiredService<KeyRingLifetime>());
        services.TryAddSingleton(_ => new BlockingCalls(runtime));
        services.TryAddSingleton<IKeyMaker>(provider => new KeyMaker(provider, runtime.Time));
        services.AddSingleton(provider => new KeyRingRows(provider.GetRequiredService<KeyRingLifetime>().GetStore,
            name, provider.GetService<IKeyRingCipher>(), runtime.NewId()));
        services.AddSingleton(provider => CreateCache(provider, importFrom, runtime));
        services.TryAddSingleton(provider => ActivatorUtilities.CreateInstance<KeyRingRepository>(provider, runtime));
        services.AddOptions<KeyManagementOptions>()
            .Configure<KeyRingRepository>((options, repository) => options.XmlRepository = repository);
        return builder;
    }

    private static KeyRingCache CreateCache(
        IServiceProvider services, DirectoryInfo? importFrom, ProviderRuntime runtime)
    {
        var rows = services.GetRequiredService<KeyRingRows>();
        return new KeyRingCache(rows, importFrom is null ? null : new KeyImport(importFrom, rows),
            services.GetRequiredService<IKeyMaker>(), runtime,
            services.GetService<ILogger<KeyRingCache>>() ?? NullLogger<KeyRingCache>.Instance);
    }

    private static bool IsKeyRingReader(ServiceDescriptor service) => service.ServiceType == typeof(IHostedService)
        && !service.IsKeyedService && service.ImplementationType?.Assembly == typeof(IDataProtectionBuilder).Assembly;
}
