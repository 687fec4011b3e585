using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.States;

/// <summary>This silo's grain classes, and the states that their constructors and base classes show.</summary>
internal sealed class GrainClasses(
    IOptions<GrainTypeOptions> options, Late<GrainTypeResolver> resolver, Late<GrainClassMap> map)
{
    public IEnumerable<GrainType> Types => options.Value.Classes.Select(TypeOf);

    public GrainType TypeOf(Type grain) => resolver.Value.GetGrainType(grain);

    /// <summary>Null if this silo lacks the grain's class.</summary>
    public Type? Find(GrainType type) => Find(type, map.Value);

    /// <inheritdoc cref="Find(GrainType)"/>
    public static Type? Find(GrainType type, GrainClassMap classes)
    {
        try
        {
            return classes.TryGetGrainClass(type, out Type? grain) ? grain : null;
        }
        catch (Exception failure) when (failure is TypeLoadException or InvalidOperationException or ArgumentException)
        {
            // The type's arguments are classes that this silo does not have, so it cannot have such a grain.
            return null;
        }
    }

    /// <summary>Finds the states of all classes that are not generic.</summary>
    public DeclaredState[] FindStates() => [.. options.Value.Classes
        .Where(grain => !grain.ContainsGenericParameters)
        .SelectMany(grain => DeclaredState.Of(grain, TypeOf(grain)))
        .Distinct()];

    /// <summary>Finds the states of generic grain classes. Their classes may have type parameters.</summary>
    public (string Name, Type Class)[] FindGenericStates() => [.. options.Value.Classes
        .Where(grain => grain.ContainsGenericParameters)
        .SelectMany(DeclaredState.StatesOf)
        .Select(state => (state.Name, state.Class))];

    /// <summary>Finds the states of one grain type, which may have type arguments.</summary>
    public IEnumerable<DeclaredState> FindStates(GrainType type) =>
        Find(type) is { } grain ? DeclaredState.Of(grain, type) : [];

    /// <summary>Null if the interfaces of the class do not agree on one kind.</summary>
    public static GrainKeyKind? KeyKindOf(Type grain) =>
        grain.GetInterfaces().Select(KeyKindOfInterface).OfType<GrainKeyKind>().Distinct().ToArray() is [var only]
            ? only
            : null;

    private static GrainKeyKind? KeyKindOfInterface(Type contract)
    {
        if (contract == typeof(IGrainWithStringKey)) return GrainKeyKind.String;
        if (contract == typeof(IGrainWithIntegerKey) || contract == typeof(IGrainWithIntegerCompoundKey))
            return GrainKeyKind.Integer;
        if (contract == typeof(IGrainWithGuidKey) || contract == typeof(IGrainWithGuidCompoundKey))
            return GrainKeyKind.Guid;
        return null;
    }
}
