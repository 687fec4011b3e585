using System.Reflection;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Raft.States;

/// <summary>Finds what a grain class keeps in its journal. Orleans' types are named by text, because a silo may lack
/// their package.</summary>
internal static class DurableStates
{
    /// <summary>The names of the states that the constructors show, and an empty name for the journal itself. None if
    /// the class has no journal.</summary>
    public static IEnumerable<string> NamesOf(Type grain) =>
        MemberIds.Levels(grain).Any(IsOfJournaling) || HoldersOf(grain).Any(IsOfJournaling) || KeyedOf(grain).Any()
            ? KeyedOf(grain).Select(state => state.Name).Prepend("")
            : [];

    /// <summary>The types of the values in the states that the constructors and fields show.</summary>
    public static IEnumerable<Type> ValuesOf(Type grain) => HoldersOf(grain).Where(IsOfJournaling)
        .Concat(KeyedOf(grain).Select(state => state.Holder)).SelectMany(holder => holder.GenericTypeArguments);

    private static bool IsOfJournaling(Type type) => type.Namespace == "Orleans.Journaling";

    private static IEnumerable<ParameterInfo> ParametersOf(Type grain) =>
        grain.GetConstructors().SelectMany(one => one.GetParameters());

    private static IEnumerable<Type> HoldersOf(Type grain) => ParametersOf(grain).Select(one => one.ParameterType)
        .Concat(MemberIds.FieldsOf(grain).Select(one => one.FieldType));

    private static IEnumerable<(Type Holder, string Name)> KeyedOf(Type grain) =>
        from parameter in ParametersOf(grain)
        let holder = parameter.ParameterType
        where holder.IsGenericType
            && (IsOfJournaling(holder) || holder.GetGenericTypeDefinition() == typeof(IPersistentState<>))
        let name = parameter.GetCustomAttribute<FromKeyedServicesAttribute>()?.Key as string
        where name is not null
        select (holder, name);
}
