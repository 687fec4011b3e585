using System.Reflection;
using System.Runtime.CompilerServices;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.States;

/// <summary>Tells the names in a state's JSON that have no value of their own to keep.</summary>
internal static class UnstoredMembers
{
    private static readonly ConditionalWeakTable<JsonObjectContract, HashSet<string>> s_derived = [];

    /// <summary>Whether the class or one of its base classes declares a stored name as removed.</summary>
    public static bool IsRemoved(Type owner, string name) => RemovedFrom(owner).Any(one => IsSameName(one, name));

    public static bool IsSameName(string one, string other) =>
        one.TrimStart('#').Equals(other.TrimStart('#'), StringComparison.OrdinalIgnoreCase);

    /// <summary>The names that the class and its base classes declare as removed.</summary>
    public static IEnumerable<string> RemovedFrom(Type owner) => MemberIds.Levels(owner)
        .SelectMany(level => level.GetCustomAttribute<RemovedMembersAttribute>()?.Names ?? []);

    /// <summary>Whether a property is computed, or repeats a private field that is stored too.</summary>
    public static bool IsDerived(JsonProperty member, JsonObjectContract owner) =>
        member.ValueProvider is StateMember { IsSerialized: false }
        && ((IsOnlyShown(member, owner) && !StoresField(member, owner)) || owner.Properties.Any(other =>
            other.ValueProvider is StateMember { IsHidden: true, Field: { } field }
            && MemberIds.IsBehind(field, member.UnderlyingName)));

    /// <summary>The names in JSON of the class's members that are <see cref="IsDerived"/>.</summary>
    public static IReadOnlySet<string> DerivedOf(JsonObjectContract owner) => s_derived.GetOrAdd(owner, static owner =>
        [.. owner.Properties.Where(member => IsDerived(member, owner)).Select(member => member.PropertyName!)]);

    /// <summary>Whether a property has no value of its own. It may then show another one at each write, as with a
    /// clock.</summary>
    public static bool IsOnlyShown(JsonProperty member, JsonObjectContract owner)
    {
        PropertyInfo? property = PropertyOf(member);
        if (property is null || MemberIds.Of(property.DeclaringType!).Any(one => one.Name == property.Name)
            || StateContracts.ParameterOf(owner, member) >= 0) return false;
        // A getter may be all that stores the object in a private field of another name.
        if (member.ValueProvider is StateMember { MayKeep: true } getter && getter.Maker.PrivateFields.Any(field =>
            !owner.Properties.Any(other => MemberIds.IsBehind(field, other.UnderlyingName)))) return false;
        FieldInfo[] fields = Array.FindAll(MemberIds.FieldsOf(owner.CreatedType), field => !MemberIds.IsIgnored(field));
        // A setter may keep its value in a field of another name.
        return !fields.Any(field => MemberIds.IsBehind(field, property.Name)) && (property.SetMethod is null
            || fields.All(field => owner.Properties.Any(other => MemberIds.IsBehind(field, other.UnderlyingName))));
    }

    private static PropertyInfo? PropertyOf(JsonProperty member) =>
        Array.Find(member.DeclaringType?.GetProperties(StateContracts.Declared | BindingFlags.Static) ?? [],
            one => one.Name == member.UnderlyingName);

    /// <summary>Whether a property is all that stores a field, as it is for a field or property that is ignored.
    /// </summary>
    /// <remarks>A getter without a setter that also uses other fields may show a cache, which would become stale.
    /// </remarks>
    private static bool StoresField(JsonProperty member, JsonObjectContract owner)
    {
        if (PropertyOf(member) is not { } property) return false;
        FieldInfo[] used = Array.FindAll(
            MemberIds.FieldsOf(owner.CreatedType), field => MethodCode.Uses(property.GetMethod, field, seen: []));
        bool isReadBack = property.SetMethod is not null || (member.ValueProvider is StateMember { MayKeep: true }
            && used is [var only] && only.FieldType.IsAssignableTo(property.PropertyType));
        return isReadBack && used.Any(field => !owner.Properties.Any(other =>
            other != member && !other.Ignored && MemberIds.IsBehind(field, other.UnderlyingName)));
    }
}
