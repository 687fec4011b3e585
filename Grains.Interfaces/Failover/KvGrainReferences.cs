using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Orleans.CodeGeneration;
using Orleans.GrainReferences;
using Orleans.Metadata;
using Orleans.Serialization.Cloning;
using Orleans.Serialization.Serializers;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Makes a client's references to the store's <see cref="IKvGrain"/>, with <see cref="KvGrainRuntime"/> behind them. The
/// application's own grains keep Orleans' runtime, also those that implement this interface.
/// </summary>
/// <param name="services">Most of them need the grain factory, which needs this object, so they are looked up late.</param>
internal sealed class KvGrainReferences(IServiceProvider services) : IGrainReferenceActivatorProvider
{
    /// <summary>The class is found by its name, because an application's class may have its usual grain type.</summary>
    public const string GrainClass = "Orleans.Raft.Grains.KvGrain";

    public bool TryGet(GrainType grainType, GrainInterfaceType interfaceType, [NotNullWhen(true)] out IGrainReferenceActivator? activator)
    {
        activator = interfaceType == Get<GrainInterfaceTypeResolver>().GetGrainInterfaceType(typeof(IKvGrain))
            && Get<GrainPropertiesResolver>().TryGetGrainProperties(grainType, out GrainProperties? grain)
            && grain.Properties.GetValueOrDefault(WellKnownGrainTypeProperties.FullTypeName) == GrainClass
            ? new Activator(new GrainReferenceShared(grainType, interfaceType, interfaceVersion: 0, KvGrainRuntime.Create(services),
                InvokeMethodOptions.None, Get<CodecProvider>(), Get<CopyContextPool>(), services))
            : null;
        return activator is not null;
    }

    private T Get<T>() where T : notnull => services.GetRequiredService<T>();

    private sealed class Activator(GrainReferenceShared shared) : IGrainReferenceActivator
    {
        public GrainReference CreateReference(GrainId grainId) =>
            new OrleansCodeGen.Orleans.Raft.Grains.Interfaces.Proxy_Orleans_Raft_IKvGrain(shared, grainId.Key);
    }
}
