using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Compares the fields that belong to a state. What the application hides or converts does not count.
/// </summary>
/// <param name="isBinary">Whether the copy stems from Orleans' binary format, which knows none of Json.NET's rules.
/// </param>
internal sealed class StoredComparison(StateCodecs codecs, bool isBinary = false) : StateComparison
{
    private static readonly ConditionalWeakTable<JsonContract, ConcurrentDictionary<FieldInfo, Rule>> s_rules = [];

    private enum Role
    {
        Unstored,
        Stored,

        /// <summary>The application leaves the field out, or its own code stores it.</summary>
        Hidden,

        /// <summary>A private field of an unmarked class. It may be a cache, so it counts if a getter shows its loss.
        /// </summary>
        Private,
    }

    /// <summary>Whether a binary copy would show what the application hides or converts, perhaps because it is secret.
    /// </summary>
    public bool MetHidden { get; private set; }

    /// <summary>Whether a class needs a callback that Orleans' binary format does not run.</summary>
    public bool MetCallback { get; private set; }

    private JsonSerializer Settings => codecs.Json.Settings;

    protected override StateComparison NewAlike() => new StoredComparison(codecs, isBinary);

    protected override bool CountsSharing(object value) =>
        Settings.PreserveReferencesHandling != PreserveReferencesHandling.None;

    protected override bool HasOwnItems(object value) => value is IEnumerable && MemberIds.IsOwn(value.GetType())
        && Settings.ContractResolver.ResolveContract(value.GetType()) is JsonArrayContract or JsonDictionaryContract;

    protected override bool IsExempt(object one, object? other)
    {
        if (!isBinary && one is DateTime or DateTimeOffset && other?.GetType() == one.GetType())
            return !codecs.Json.KeepsTimes;
        if (codecs.ConverterOf(one.GetType()) is not { } converter) return false;
        MetHidden |= IsOwn(converter);
        // In a member of the type object, a converted value comes back as a string or the like.
        return !isBinary && (other is null || codecs.ConverterOf(other.GetType()) is not null);
    }

    protected override bool AreEqual(object one, object other) => one switch
    {
        decimal or double or float =>
            StructValues.HaveSameFields(one, other) || (one is double.NaN or float.NaN && one.Equals(other)),
        DateTime time => time.Equals(other) && time.Kind == ((DateTime)other).Kind,
        DateTimeOffset time => other is DateTimeOffset second && time.EqualsExact(second),
        _ => one.Equals(other),
    };

    protected override bool Counts(FieldInfo field, object one, object other)
    {
        Type level = field.DeclaringType!;
        if (level == typeof(Exception) || field.FieldType.IsAssignableTo(typeof(Delegate))) return false;
        if (!MemberIds.IsOwn(level) && !MemberIds.IsMarked(level)) return true;
        JsonContract contract = Settings.ContractResolver.ResolveContract(one.GetType());
        (Role role, JsonProperty? member, bool hasId) = s_rules.GetOrCreateValue(contract)
            .GetOrAdd(field, static (field, contract) => RuleOf(field, contract), contract);
        if (member?.ShouldSerialize?.Invoke(one) == false || member?.GetIsSpecified?.Invoke(one) == false)
            role = Role.Hidden;
        MetHidden |= role == Role.Hidden && (hasId || member is { Ignored: false });
        MetCallback |= contract.OnDeserializedCallbacks.Count > 0;
        return role == Role.Private
            ? !Equals(field.GetValue(one), field.GetValue(other))
                && ShowsLoss((JsonObjectContract)contract, field, one, other)
            : role == Role.Stored && (isBinary || member?.Converter is null);
    }

    private static bool IsOwn(object? part) =>
        part?.GetType() is { } type && MemberIds.IsOwn(type) && type.Assembly != typeof(JsonConverter).Assembly;

    private static Rule RuleOf(FieldInfo field, JsonContract contract)
    {
        Type level = field.DeclaringType!;
        bool hasId = MemberIds.Of(level).Any(one => MemberIds.IsBehind(field, one.Name));
        bool isPublic = field.IsPublic
            || level.GetProperties().Any(one => $"<{one.Name}>k__BackingField" == field.Name);
        // A collection's private fields hold its items. Any other such class stores itself, as ISerializable does.
        if (contract is not JsonObjectContract owner)
        {
            bool isIgnored = level.GetMember(MemberIds.NameOf(field), StateContracts.Declared).Any(MemberIds.IsIgnored);
            return new(isIgnored ? Role.Hidden
                : hasId || (isPublic && contract is JsonArrayContract or JsonDictionaryContract) ? Role.Stored
                : Role.Unstored, null, hasId);
        }
        JsonProperty? member = owner.Properties.Where(one => MemberIds.IsBehind(field, one.UnderlyingName))
            .OrderBy(one => one.Ignored).ThenBy(one => one.UnderlyingName != field.Name).FirstOrDefault();
        var access = member?.ValueProvider as StateMember;
        // Only an application's resolver leaves a public member out of the contract.
        bool isHidden = member is null ? isPublic && !level.IsDefined(typeof(SerializableAttribute))
            : member.Ignored || !member.Readable || access is { IsCustom: true } || IsOwn(member.Converter)
                || IsOwn(member.ItemConverter ?? owner.ItemConverter);
        if (isHidden && !IsExtensionData()) return new(Role.Hidden, member, hasId);
        if (isHidden || hasId || isPublic || access is { CanAssign: true } || access?.Maker.ParameterOf(access) >= 0)
            return new(Role.Stored, member, hasId);
        bool isUnstored = MemberIds.IsMarked(level) || MemberIds.IsIgnored(field)
            || owner.MemberSerialization == MemberSerialization.OptIn;
        return new(isUnstored && !(access?.MayKeep == true && field.FieldType.IsAssignableTo(typeof(IEnumerable)))
            ? Role.Unstored
            : Role.Private, member, hasId);

        bool IsExtensionData() => level.GetMember(MemberIds.NameOf(field), StateContracts.Declared)
            .Any(one => one.IsDefined(typeof(JsonExtensionDataAttribute)));
    }

    /// <summary>All fields count in a struct, and in a class that stores nothing. The getters run first in any case,
    /// because they may fill a cache.</summary>
    private static bool ShowsLoss(JsonObjectContract owner, FieldInfo field, object one, object other)
    {
        StateMember[] members = [.. owner.Properties.Select(member => member.ValueProvider).OfType<StateMember>()];
        return members.Where(member => !member.CanAssign || member.Field is null).Any(Differs)
            || one is ValueType || !members.Any(member => member.CanAssign || member.Maker.ParameterOf(member) >= 0);

        // If a getter changes by itself, as with a clock, only its code tells whether it shows the field.
        bool Differs(StateMember getter) => ApplicationCode.ResultOf(() => getter.Get(one)) is var shown && shown != one
            && !AreAlike(shown, ApplicationCode.ResultOf(() => getter.Get(other)))
            && (AreAlike(shown, ApplicationCode.ResultOf(() => getter.Get(one)))
                || MethodCode.Uses(getter.Getter, field, seen: []));
    }

    private sealed record Rule(Role Role, JsonProperty? Member, bool HasId);
}
