using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Common;

namespace Orleans.Raft.States;

/// <summary>Finds what a grain class keeps in its journal.</summary>
internal static class DurableStates
{
    /// <summary>The names of the states that the constructors show, and an empty name for the journal itself. None if
    /// the class has no journal.</summary>
    public static IEnumerable<string> NamesOf(Type grain)
    {
        string[] names = [.. KeyedOf(grain).Select(state => state.Name)];
        bool usesJournal = MemberIds.Levels(grain).Concat(HoldersOf(grain)).Any(OrleansJournaling.Contains);
        return usesJournal || names.Length > 0 ? ["", .. names] : [];
    }

    /// <summary>The types of the values in the states that the constructors and fields show.</summary>
    public static IEnumerable<Type> ValuesOf(Type grain) => HoldersOf(grain).Where(OrleansJournaling.Contains)
        .Concat(KeyedOf(grain).Select(state => state.Holder)).SelectMany(holder => holder.GenericTypeArguments);

    private static IEnumerable<ParameterInfo> ParametersOf(Type grain) =>
        grain.GetConstructors().SelectMany(one => one.GetParameters());

    private static IEnumerable<Type> HoldersOf(Type grain) => ParametersOf(grain).Select(one => one.ParameterType)
        .Concat(MemberIds.FieldsOf(grain).Select(one => one.FieldType));

    private static IEnumerable<(Type Holder, string Name)> KeyedOf(Type grain) =>
        from parameter in ParametersOf(grain)
        let holder = parameter.ParameterType
        where holder.IsGenericType
            && (OrleansJournaling.Contains(holder) || holder.GetGenericTypeDefinition() == typeof(IPersistentState<>))
        let name = parameter.GetCustomAttribute<FromKeyedServicesAttribute>()?.Key as string
        where name is not null
        select (holder, name);
}
