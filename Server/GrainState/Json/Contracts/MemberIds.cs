using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Metadata;

namespace Orleans.Raft.Server;

/// <summary>Finds the ids that Orleans gives to members. Each class of a hierarchy has ids of its own.</summary>
internal static class MemberIds
{
    private static readonly ConcurrentDictionary<Type, FieldInfo[]> s_fields = new();

    /// <summary>Whether the type is the application's, and not one of .NET or Orleans.</summary>
    public static bool IsOwn(Type type) => !type.Assembly.IsDefined(typeof(FrameworkPartAttribute))
        && !$"{type.Namespace}.".StartsWith("System.", StringComparison.Ordinal);

    public static bool IsMarked(Type type) => type.IsDefined(typeof(GenerateSerializerAttribute), inherit: false);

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
    public static string NameOf(MemberInfo member) =>
        member.Name.EndsWith(">k__BackingField", StringComparison.Ordinal)
            ? member.Name[1..member.Name.IndexOf('>')]
            : member.Name;

    /// <summary>The members that the class itself declares. The parameters of a record count down from -1.</summary>
    public static IEnumerable<(int Id, string Name)> Of(Type level)
    {
        (int Id, string Name)[] marked = [.. level.GetMembers(StateContracts.Declared)
            .Where(member =>
                member is FieldInfo or PropertyInfo && member.IsDefined(typeof(IdAttribute), inherit: false))
            .Select(member => ((int)member.GetCustomAttribute<IdAttribute>(inherit: false)!.Id, NameOf(member)))];
        return marked.Concat(ParametersOf(level)
            .Where(parameter => level.GetProperty(parameter.Name!, StateContracts.Declared) is not null
                && !Array.Exists(marked, member => member.Name == parameter.Name))
            .Select(parameter => (-1 - parameter.Position, parameter.Name!)));
    }

    /// <summary>Orleans stores the parameters of a record unless the attribute says otherwise.</summary>
    private static ParameterInfo[] ParametersOf(Type level) =>
        level.CustomAttributes.Any(attribute => attribute.AttributeType == typeof(GenerateSerializerAttribute)
            && !attribute.NamedArguments.Any(argument => argument is
            {
                MemberName: nameof(GenerateSerializerAttribute.IncludePrimaryConstructorParameters),
                TypedValue.Value: false,
            }))
            ? Array.Find(level.GetMethods(StateContracts.Declared), method => method.Name == "Deconstruct"
                && method.IsDefined(typeof(CompilerGeneratedAttribute)))?.GetParameters() ?? []
            : [];
}
