using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Serialization;
using Orleans.Storage;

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
        if (builder.Services.Has<ExplicitStore>() || !builder.Services.Has<IKeyValueStore>())
            builder.AddApplicationStore();
        // Otherwise a grain's caller would get a serialization error instead of the store's exception.
        builder.Configure<ExceptionSerializationOptions>(
            options => options.SupportedNamespacePrefixes.Add(typeof(KeyValueException).Namespace!));
        builder.Services.TryAddSingleton(services => new RecordStore(services.GetStore()));
        return builder.Services.AddHostedService<ChunkSweeper>();
    }

    public static void AddStateOptions<T>(this IServiceCollection services, string name, Action<T>? configure)
        where T : OrleansRaftStateOptions
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        services.AddCheckedOptions(name, configure, options => options.Validate());
        services.TryAddEnumerable(ServiceDescriptor
            .Transient<IPostConfigureOptions<T>, DefaultStorageProviderSerializerOptionsConfigurator<T>>());
    }

    public static ClusterOptions GetCluster(this IServiceProvider services) =>
        services.GetRequiredService<IOptions<ClusterOptions>>().Value;
}
