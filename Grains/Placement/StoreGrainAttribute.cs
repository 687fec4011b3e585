using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Placement;

namespace Orleans.Raft.Grains;

/// <summary>
/// Marks each grain class of the store. It gives the class its grain type, and keeps Orleans' rebalancer and
/// repartitioner from moving it, because each of these grains belongs to one silo.
/// </summary>
/// <remarks>
/// If a class of the application has the same grain type, ours takes a prefix. The application's class keeps its type,
/// because its stored states are found by it. Callers of every release find our grains by their interfaces.
/// </remarks>
/// <param name="name">The grain type that earlier releases use.</param>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class StoreGrainAttribute(string name)
    : Attribute, IGrainTypeProviderAttribute, IGrainPropertiesProviderAttribute
{
    public GrainType UsualType => GrainType.Create(name);

    public GrainType GetGrainType(IServiceProvider services, Type type)
    {
        var types = services.GetRequiredService<GrainTypeResolver>();
        bool isTaken = services.GetRequiredService<IOptions<GrainTypeOptions>>().Value.Classes.Any(other =>
            !other.IsDefined(typeof(StoreGrainAttribute), inherit: false) && types.GetGrainType(other) == UsualType);
        return isTaken ? GrainType.Create($"orleans-raft-{name}") : UsualType;
    }

    public void Populate(
        IServiceProvider services, Type grainClass, GrainType grainType, Dictionary<string, string> properties) =>
        new ImmovableAttribute().Populate(services, grainClass, grainType, properties);
}
