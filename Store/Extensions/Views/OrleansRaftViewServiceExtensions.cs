using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds live views to a silo, a client, or any other host that has an <see cref="IKeyValueStore"/>.</summary>
public static class OrleansRaftViewServiceExtensions
{
    /// <summary>Registers a <see cref="StoreView{T}"/> of JSON values, which the host loads when it starts.</summary>
    /// <param name="json">Default: the rules of <c>GetJsonAsync</c>, and a misspelt member is an error.</param>
    /// <inheritdoc cref="AddOrleansRaftView{T}(IServiceCollection, KeyRange, Func{KeyValueEntry, T}, long, object)"/>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    public static IServiceCollection AddOrleansRaftView<T>(this IServiceCollection services, KeyRange range,
        JsonSerializerOptions? json = null, long maxBytes = StoreViewExtensions.DefaultMaxBytes,
        object? serviceKey = null) =>
        services.AddOrleansRaftView(range, row => ViewJson.Parse<T>(row, json), maxBytes, serviceKey);

    /// <summary>
    /// Registers a <see cref="StoreView{T}"/>, which the host loads when it starts. If that fails, the host starts
    /// all the same, and the view logs the reason and keeps trying.
    /// </summary>
    /// <param name="parse">Called once for each new value, with its key.</param>
    /// <param name="maxBytes">The limit for the range's keys and values together, as they are stored.</param>
    /// <param name="serviceKey">Makes the view a keyed service, so that several views can have one type.</param>
    /// <exception cref="InvalidOperationException">A view with this type and key is registered already.</exception>
    public static IServiceCollection AddOrleansRaftView<T>(this IServiceCollection services, KeyRange range,
        Func<KeyValueEntry, T> parse, long maxBytes = StoreViewExtensions.DefaultMaxBytes, object? serviceKey = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(parse);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxBytes);
        if (services.Any(service => service.ServiceType == typeof(StoreView<T>)
            && Equals(service.ServiceKey, serviceKey)))
            throw new InvalidOperationException(
                $"A view of {typeof(T).Name} is registered already. Give each of them a serviceKey of its own.");
        bool followsStore = services.Any(
            service => service.ServiceType == typeof(IKeyValueStore) && !service.IsKeyedService);
        services.AddKeyedSingleton(serviceKey, (provider, _) => new StoreView<T>(
            new ViewSource(provider.GetApplicationStore(),
                range, maxBytes, provider.GetService<ILogger<StoreView<T>>>()), parse));
        return services.AddSingleton<IHostedService>(provider => new ViewLoader(
            () => provider.GetRequiredKeyedService<StoreView<T>>(serviceKey).LoadAsync(), followsStore,
            provider.GetService<StoreClosure>()));
    }
}
