using System.Text.RegularExpressions;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization.TypeSystem;

namespace Orleans.Raft.States;

/// <summary>Finds a class that has moved by its <c>[Alias]</c>, and tells a class that no longer exists from one that
/// Orleans does not allow.</summary>
/// <param name="aliases">Also has the names that a later build has given to this build's classes.</param>
internal sealed partial class MissingClassBinder(
    ISerializationBinder inner, TypeResolver types, IReadOnlyDictionary<string, Type> aliases) : ISerializationBinder
{
    public Type BindToType(string? assemblyName, string typeName)
    {
        string name = string.IsNullOrEmpty(assemblyName) ? typeName : $"{typeName}, {assemblyName}";
        try
        {
            return inner.BindToType(assemblyName, typeName);
        }
        catch (Exception failure) when (failure is JsonException or TypeLoadException or IOException
            && !types.TryResolveType(name, out _))
        {
            string moved = ClassName().Replace(name, ReplaceAlias);
            if (!types.TryResolveType(moved, out _)) throw new MissingClassException(name);
            // The inner binder still decides whether the type is allowed.
            return TypeName.Bind(moved, inner);
        }
    }

    public void BindToName(Type serializedType, out string? assemblyName, out string? typeName) =>
        inner.BindToName(serializedType, out assemblyName, out typeName);

    /// <summary>Matches each class in a type's name, also in its type arguments.</summary>
    [GeneratedRegex(@"(?<=^|\[)(?<class>[^\[\],]+)(?:(?<array>(?:\[,*\])*), (?<assembly>[^\[\]]+))?")]
    private static partial Regex ClassName();

    private string ReplaceAlias(Match name) =>
        !aliases.TryGetValue(name.Groups["class"].Value, out Type? type) ? name.Value
        : name.Groups["assembly"].Success ? $"{type.FullName}{name.Groups["array"]}, {type.Assembly.GetName().Name}"
        : type.FullName!;
}

/// <summary>A stored state names a class that this program does not have.</summary>
internal sealed class MissingClassException(string name) : Exception(
    $"It was stored with the type '{name}', which this program does not have. If a class was renamed or has moved to "
    + "another namespace, give it [GenerateSerializer] and its old full name as [Alias(\"Old.Namespace.Name\")]. "
    + "The stored state is unchanged.");
