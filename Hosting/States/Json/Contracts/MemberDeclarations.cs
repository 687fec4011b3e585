using System.Reflection;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.States;

/// <summary>Reads what the code says about one member. In a record, the attribute may stand on the parameter.</summary>
internal static class MemberDeclarations
{
    /// <summary>Whether the code gives the member its id. Orleans derives any other id from a position or a name, so
    /// that id does not show whether two members are the same.</summary>
    public static bool HasExplicitId(Type level, string name) => Find<IdAttribute>(level, name).Any();

    /// <summary>The names in the member's <c>[RenamedFrom]</c>.</summary>
    public static string[] FormerNamesOf(Type level, string name) =>
        [.. Find<RenamedFromAttribute>(level, name).SelectMany(renamed => renamed.Names).Distinct()];

    /// <param name="name">The member's name in C#.</param>
    public static IEnumerable<T> Find<T>(Type level, string name) where T : Attribute
    {
        IEnumerable<T> onMembers = level.GetMembers(StateContracts.Declared | BindingFlags.Static)
            .Where(member => member is FieldInfo or PropertyInfo && MemberIds.NameOf(member) == name)
            .SelectMany(member => member.GetCustomAttributes<T>(inherit: false));
        IEnumerable<T> onParameters = level.GetConstructors(StateContracts.Declared)
            .SelectMany(constructor => constructor.GetParameters())
            .Where(parameter => parameter.Name == name)
            .SelectMany(parameter => parameter.GetCustomAttributes<T>(inherit: false));
        return onMembers.Concat(onParameters);
    }
}
