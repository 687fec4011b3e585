using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Finds the store that providers use.</summary>
internal static class StoreLookup
{
    public static IKeyValueStore GetStore(this IServiceProvider services) =>
        services.GetApplicationStore().ForProviders();

    public static IKeyValueStore GetStore(this Late<IKeyValueStore> store) =>
        (store.OrNull ?? throw Missing()).ForProviders();

    /// <summary>The store as the application has it, without access to the providers' rows.</summary>
    public static IKeyValueStore GetApplicationStore(this IServiceProvider services) =>
        services.GetService<IKeyValueStore>() ?? throw Missing();

    private static InvalidOperationException Missing() => new(
        "An Orleans.Raft provider was added, but no store. Call UseOrleansRaft on the silo builder or the client "
        + "builder, or register an IKeyValueStore.");
}
