using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <param name="Id">Names the member within its object, and survives a rename.</param>
internal readonly record struct SentValue(string Id, Type Declared, object? Value);

/// <summary>
/// Says which parts of a type's values Orleans sends: members, items, or bytes that only a codec knows.
/// </summary>
internal sealed class SentShape
{
    private static readonly ConcurrentDictionary<Type, SentShape> s_shapes = [];

    private static readonly Type[] s_unordered =
    [
        typeof(ISet<>), typeof(IImmutableSet<>), typeof(IDictionary<,>), typeof(IReadOnlyDictionary<,>),
        typeof(ConcurrentBag<>),
    ];

    private readonly List<(string Id, MemberInfo Member)> _members = [];

    private SentShape(Type type)
    {
        Default = type.IsValueType ? RuntimeHelpers.GetUninitializedObject(type) : null;
        if (IsTupleOrPair(type))
        {
            _members.AddRange(MemberIds.FieldsOf(type).Select((field, place) => ($"{place}", (MemberInfo)field)));
            return;
        }
        Type[] levels = [.. MemberIds.Levels(type).Reverse()];
        Type? collection = Array.FindLast(levels, IsCollection);
        if (collection is not null)
        {
            ItemType = FindItemType(collection);
            IsUnordered = FindInterface(collection, typeof(IList<>)) is null
                && Array.Exists(s_unordered, kind => FindInterface(collection, kind) is not null);
        }
        IsOnlyItems = collection == type;
        IsOpaque = !IsOnlyItems && !MemberIds.IsMarked(type);
        for (int depth = Array.IndexOf(levels, collection) + 1; depth < levels.Length && !IsOpaque; depth++)
            IsOpaque = !TryAddMembers(levels[depth], depth);
    }

    /// <summary>Whether the type has a codec of its own, so that only its bytes tell what is sent.</summary>
    public bool IsOpaque { get; }

    /// <summary>Null unless the type is a collection of .NET, or derives from one.</summary>
    public Type? ItemType { get; }

    /// <summary>Whether the type is itself a collection of .NET.</summary>
    public bool IsOnlyItems { get; }

    public bool IsUnordered { get; }

    /// <summary>The default value of a struct; null for a class.</summary>
    public object? Default { get; }

    public static SentShape Of(Type type) => s_shapes.GetOrAdd(type, static type => new SentShape(type));

    /// <summary>Null if the type cannot be enumerated.</summary>
    public static Type? FindItemType(Type type) => FindInterface(type, typeof(IEnumerable<>))?.GenericTypeArguments[0];

    public IEnumerable<SentValue> ListMembers(object value) => _members.Select(one => one.Member is FieldInfo field
        ? new SentValue(one.Id, field.FieldType, field.GetValue(value))
        : new SentValue(one.Id, ((PropertyInfo)one.Member).PropertyType, ((PropertyInfo)one.Member).GetValue(value)));

    private static bool IsTupleOrPair(Type type) => !MemberIds.IsOwn(type)
        && (type.IsAssignableTo(typeof(ITuple)) || MemberIds.DefinitionOf(type) == typeof(KeyValuePair<,>));

    /// <summary>
    /// The compiler makes classes for collection expressions, and Orleans sends only their items too.
    /// </summary>
    private static bool IsCollection(Type type)
    {
        bool isOfDotNet = type.IsSZArray || type.Name.StartsWith("<>", StringComparison.Ordinal)
            || type.Namespace?.StartsWith("System.Collections.", StringComparison.Ordinal) == true;
        return isOfDotNet && FindItemType(type) is not null;
    }

    private static Type? FindInterface(Type type, Type definition) =>
        type.GetInterfaces().Append(type).FirstOrDefault(one => MemberIds.DefinitionOf(one) == definition);

    /// <returns>False if it is unknown what Orleans sends of this class of the hierarchy.</returns>
    private bool TryAddMembers(Type level, int depth)
    {
        if (!MemberIds.IsMarked(level)) return level.GetFields(StateContracts.Declared) is [];
        if (GeneratedIds.AreMissing(MemberIds.DefinitionOf(level))) return false;
        foreach (MemberId id in MemberIds.Of(level))
        {
            // The parameter of a derived record can be a property of its base.
            MemberInfo? member = MemberIds.Levels(level)
                .SelectMany(owner =>
                    owner.GetMember(id.Name, MemberTypes.Field | MemberTypes.Property, StateContracts.Declared))
                .FirstOrDefault();
            if (member is null) return false;
            _members.Add(($"{depth} {id.IsParameter} {id.Id}", member));
        }
        return true;
    }
}
