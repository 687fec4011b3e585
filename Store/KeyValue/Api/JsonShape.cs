using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Orleans.Raft.KeyValue;

/// <summary>What <see cref="JsonComparison"/> needs to know about a type.</summary>
[RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
internal sealed class JsonShape
{
    private static readonly ConditionalWeakTable<Type, JsonShape> s_known = [];

    private JsonShape(Type type)
    {
        JsonTypeInfo contract = JsonContracts.Describe(type);
        (Kind, Item, Wider) = (contract.Kind, contract.ElementType, JsonCollection.Widen(type));
        IsAnonymous = HoldsAnonymous(type);
        if (Kind == JsonTypeInfoKind.Object)
        {
            var members = new JsonClass(contract);
            (IsOpaque, Hiding, Members) = (members.IsOpaque, members.Hiding, [.. members.Compared]);
        }
        else if (Kind != JsonTypeInfoKind.None)
        {
            IsSet = type.GetInterfaces().Any(face => face.Name == typeof(ISet<>).Name);
            IsLazy = !type.GetInterfaces().Any(face => face.Name.Contains("Collection", StringComparison.Ordinal));
            Members = [.. type.GetMembers(BindingFlags.Instance | BindingFlags.Public)
                .Where(added => !JsonFields.IsOfDotNet(added.DeclaringType!) && JsonCollection.HoldsData(added, type))
                .Select(added => new Member(added, IsComputed: false))];
        }
    }

    public JsonTypeInfoKind Kind { get; }

    /// <summary>The declared type of a collection's items.</summary>
    public Type? Item { get; }

    /// <summary>The type that a whole value of this type is read back as.</summary>
    public Type Wider { get; }

    /// <summary>Whether this is an anonymous type, or a collection of such.</summary>
    public bool IsAnonymous { get; }

    /// <inheritdoc cref="JsonClass.IsOpaque"/>
    public bool IsOpaque { get; }

    /// <inheritdoc cref="JsonClass.Hiding"/>
    public string? Hiding { get; }

    public bool IsSet { get; }

    /// <summary>Whether this is a sequence that may give other items each time, as a query can.</summary>
    public bool IsLazy { get; }

    /// <summary>The members that must read back. For a collection, those that an application's class adds.</summary>
    public Member[] Members { get; } = [];

    public static JsonShape Of(Type type) =>
        s_known.GetValue(Nullable.GetUnderlyingType(type) ?? type, static type => new(type));

    /// <summary>A type's name as C# writes it, without namespaces.</summary>
    public static string NameOf(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(NameOf))}>"
        : type.Name;

    private static bool HoldsAnonymous(Type type) => type.HasElementType
        ? HoldsAnonymous(type.GetElementType()!)
        : JsonContracts.IsAnonymous(type) || (JsonFields.IsOfDotNet(type) && type.GenericTypeArguments is [.., var last]
            && type.IsAssignableTo(typeof(IEnumerable)) && HoldsAnonymous(last));

    /// <param name="IsComputed">Whether a read leaves the member to its getter.</param>
    public sealed record Member(MemberInfo Info, bool IsComputed)
    {
        /// <summary>The member's name in JSON if it has a converter, which alone knows what its data is.</summary>
        public string? ConvertedAs { get; init; }

        public bool IsExtensionData { get; init; }

        public Type Type => Info is FieldInfo own ? own.FieldType : ((PropertyInfo)Info).PropertyType;

        public object? Get(object owner) =>
            Info is FieldInfo own ? own.GetValue(owner) : ((PropertyInfo)Info).GetValue(owner);

        /// <summary>What must be the same in an object and in its copy.</summary>
        public object? DataOf(object owner)
        {
            if (ConvertedAs is not null)
            {
                return JsonSerializer.SerializeToElement(owner, JsonContracts.ExactCase)
                    .TryGetProperty(ConvertedAs, out JsonElement converted) ? converted : null;
            }
            object? data = Get(owner);
            return IsExtensionData && data is IEnumerable rest && !rest.Cast<object>().Any() ? null : data;
        }
    }
}
