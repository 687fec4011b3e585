using System.Reflection;
using System.Runtime.CompilerServices;
using Newtonsoft.Json.Serialization;
using Orleans.Metadata;

namespace Orleans.Raft.Server;

/// <summary>Finds the ids that Orleans gives to members. Each class of a hierarchy has ids of its own.</summary>
internal static class MemberIds
{
    /// <summary>The class and its base classes.</summary>
    public static IEnumerable<Type> Levels(Type? type)
    {
        for (; type is not null && type != typeof(object) && type != typeof(ValueType); type = type.BaseType)
            yield return type;
    }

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

    /// <summary>The names that the ids have in JSON, for each of the application's classes in the hierarchy.</summary>
    public static ClassRow[] RowsOf(JsonObjectContract contract) => [.. Levels(contract.CreatedType)
        .Where(level => !level.Assembly.IsDefined(typeof(FrameworkPartAttribute)))
        .Select(level => RowOf(level, contract)).Where(row => row.Names.Length > 0)];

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

    private static ClassRow RowOf(Type level, JsonObjectContract contract)
    {
        string name = (level.IsGenericType ? level.GetGenericTypeDefinition() : level).FullName!;
        string[] aliases = [.. level.GetCustomAttributes<AliasAttribute>(inherit: false).Select(one => one.Alias)];
        return new ClassRow(aliases.FirstOrDefault(name), [.. Of(level).SelectMany(member => contract.Properties
            .Where(property => !property.Ignored && property.UnderlyingName == member.Name).Take(1)
            .Select(property => (member.Id, property.PropertyName!))),
            .. aliases.Take(1).Where(alias => alias != name).Select(_ => (ClassRow.OwnName, name))])
        {
            OtherClasses = aliases is [] ? [] : [name, .. aliases.Skip(1)],
        };
    }
}
