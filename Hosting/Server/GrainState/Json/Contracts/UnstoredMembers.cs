using System.Reflection;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Server;

/// <summary>Tells the names in a state's JSON that have no value of their own to keep.</summary>
internal static class UnstoredMembers
{
    /// <summary>Whether the class or one of its base classes declares a stored name as removed.</summary>
    public static bool IsRemoved(Type owner, string name) => MemberIds.Levels(owner)
        .SelectMany(level => level.GetCustomAttribute<RemovedMembersAttribute>()?.Names ?? [])
        .Any(removed => removed.TrimStart('#').Equals(name.TrimStart('#'), StringComparison.OrdinalIgnoreCase));

    /// <summary>Whether a property is computed, or repeats a private field that is stored too.</summary>
    public static bool IsDerived(JsonProperty member, JsonObjectContract owner) =>
        member.ValueProvider is StateMember { IsSerialized: false }
        && (IsOnlyShown(member, owner) || owner.Properties.Any(other =>
            other.ValueProvider is StateMember { IsHidden: true, Field: { } field }
            && MemberIds.IsBehind(field, member.UnderlyingName)));

    /// <summary>Whether a property has no value of its own. It may then show another one at each write, as with a
    /// clock.</summary>
    public static bool IsOnlyShown(JsonProperty member, JsonObjectContract owner)
    {
        PropertyInfo? property =
            Array.Find(member.DeclaringType?.GetProperties(StateContracts.Declared | BindingFlags.Static) ?? [],
            one => one.Name == member.UnderlyingName);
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
}
