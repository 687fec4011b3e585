using System.Collections.Concurrent;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using Orleans.Raft.States;
using Orleans.Serialization.TypeSystem;

namespace Orleans.Raft.EventSourcing;

/// <summary>Tells whether the snapshots of one grain class were made by code like this build's. Thread-safe.</summary>
/// <remarks>
/// A shape is a hash, and then the names of the classes in the state that its members' types do not show, such as
/// subclasses. The hash covers the versions, and the members of all classes with their types and attributes.
/// </remarks>
internal sealed class SnapshotShapes
{
    private readonly TypeResolver _types;
    private readonly string _declared;
    private readonly List<Type> _declaredClasses = [];
    private readonly ConcurrentDictionary<string, string?> _hashes = new();

    public SnapshotShapes(Type grain, Type state, TypeResolver types)
    {
        IEnumerable<int> versions = MemberIds.Levels(grain).Concat(MemberIds.Levels(state))
            .Select(level => level.GetCustomAttribute<SnapshotVersionAttribute>()?.Version ?? 0).Where(one => one != 0);
        (_types, _declared) = (types, $"{string.Join(',', versions)}:{Describe(state, _declaredClasses)}");
    }

    /// <param name="classes">The types of the objects in a state.</param>
    public string[] ShapeOf(IEnumerable<Type> classes)
    {
        string[] others = [.. classes.Select(type => type.IsGenericType ? type.GetGenericTypeDefinition() : type)
            .Where(type => !StateComparison.IsFramework(type)).Except(_declaredClasses).Select(type => type.FullName!)
            .Order(StringComparer.Ordinal)];
        return HashOf(others) is { } hash ? [hash, .. others] : [];
    }

    public bool Fits(string[] shape) => shape is [var hash, .. var others] && hash == HashOf(others);

    /// <param name="known">The classes that have been described. A number stands for each from then on.</param>
    private static string Describe(Type type, List<Type> known)
    {
        if (type.HasElementType) return $"{Describe(type.GetElementType()!, known)}[{(type.IsArray ? type.GetArrayRank() : 0)}]";
        if (type.IsGenericParameter) return $"!{type.GenericParameterPosition}";
        if (type.IsConstructedGenericType)
        {
            return $"{Describe(type.GetGenericTypeDefinition(), known)}"
                + $"<{string.Join(',', type.GenericTypeArguments.Select(argument => Describe(argument, known)))}>";
        }
        if (StateComparison.IsFramework(type)) return $"{type}";
        if (known.IndexOf(type) is >= 0 and var number) return $"#{number}";
        known.Add(type);
        // A computed property holds nothing, but an attribute on one may decide what is stored.
        IEnumerable<string> members = type.GetMembers(StateContracts.Declared)
            .Where(member => member is FieldInfo || (member is PropertyInfo && AttributesOf(member) != ""))
            .OrderBy(member => member.Name, StringComparer.Ordinal)
            .Select(member =>
                $"{AttributesOf(member)}{member.Name} {(member is FieldInfo field ? Describe(field.FieldType, known) : "")}");
        return $"{Describe(type.BaseType ?? typeof(object), known)}{{{string.Join(';', members)}}}";
    }

    /// <summary>Leaves out those of the compiler, which differ between a debug and a release build.</summary>
    private static string AttributesOf(MemberInfo member) => string.Concat(member.CustomAttributes
        .Where(attribute => attribute.AttributeType.Namespace
            is not ("System.Runtime.CompilerServices" or "System.Diagnostics" or "System.Diagnostics.CodeAnalysis"))
        .Select(attribute => $"{attribute}").Order(StringComparer.Ordinal));

    /// <returns>Null if this build lacks one of the classes.</returns>
    private string? HashOf(string[] others) => _hashes.GetOrAdd(string.Join(' ', others), _ =>
    {
        (var text, List<Type> known) = (new StringBuilder(_declared), [.. _declaredClasses]);
        foreach (string name in others)
        {
            if (!_types.TryResolveType(name, out Type? type)) return null;
            text.Append(Describe(type, known));
        }
        return Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(text.ToString())), 0, 18);
    });
}
