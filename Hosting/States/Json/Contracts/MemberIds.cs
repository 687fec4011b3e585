using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.Serialization;
using Newtonsoft.Json;
using Orleans.Metadata;

namespace Orleans.Raft.States;

/// <param name="IsParameter">Whether the id is one of the constructor's, which Orleans numbers apart.</param>
internal readonly record struct MemberId(int Id, string Name, bool IsParameter = false);

/// <summary>Finds the ids that Orleans gives to members. Each class of a hierarchy has ids of its own.</summary>
internal static class MemberIds
{
    private static readonly ConcurrentDictionary<Type, FieldInfo[]> s_fields = new();
    private static readonly ConcurrentDictionary<Type, MemberId[]> s_ids = new();

    /// <summary>Whether the type is the application's, and not one of .NET or Orleans.</summary>
    public static bool IsOwn(Type type) => !type.Assembly.IsDefined(typeof(FrameworkPartAttribute))
        && !$"{type.Namespace}.".StartsWith("System.", StringComparison.Ordinal);

    public static bool IsMarked(Type type) => type.IsDefined(typeof(GenerateSerializerAttribute), inherit: false);

    /// <summary>Whether an attribute says that the member is not to be stored.</summary>
    public static bool IsIgnored(MemberInfo member) => member.IsDefined(typeof(JsonIgnoreAttribute))
        || member.IsDefined(typeof(IgnoreDataMemberAttribute)) || member.IsDefined(typeof(NonSerializedAttribute));

    /// <summary>The class and its base classes.</summary>
    public static IEnumerable<Type> Levels(Type? type)
    {
        for (; type is not null && type != typeof(object) && type != typeof(ValueType); type = type.BaseType)
            yield return type;
    }

    public static FieldInfo[] FieldsOf(Type type) => s_fields.GetOrAdd(type, static type =>
        [.. Levels(type).SelectMany(level => level.GetFields(StateContracts.Declared))]);

    /// <summary>Whether the field is the member, or is named like it, as <c>_items</c> is like <c>Items</c>.</summary>
    public static bool IsBehind(FieldInfo field, string? member) =>
        NameOf(field).TrimStart('_').Equals(member?.TrimStart('_'), StringComparison.OrdinalIgnoreCase);

    /// <summary>The property's name for the field behind one.</summary>
    public static string NameOf(MemberInfo member) => NameOf(member.Name);

    /// <inheritdoc cref="NameOf(MemberInfo)"/>
    public static string NameOf(string name) =>
        name.EndsWith(">k__BackingField", StringComparison.Ordinal) ? name[1..name.IndexOf('>')] : name;

    public static Type DefinitionOf(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : type;

    /// <summary>The members that the class itself declares. An <c>[Id]</c> counts also without generated code.
    /// </summary>
    public static MemberId[] Of(Type level) => s_ids.GetOrAdd(DefinitionOf(level), static level =>
    [
        .. level.GetMembers(StateContracts.Declared)
            .Where(member =>
                member is FieldInfo or PropertyInfo && member.IsDefined(typeof(IdAttribute), inherit: false))
            .Select(member =>
                new MemberId((int)member.GetCustomAttribute<IdAttribute>(inherit: false)!.Id, NameOf(member)))
            .UnionBy(IsMarked(level) ? GeneratedIds.Of(level) : [], member => member.Name),
    ]);
}
