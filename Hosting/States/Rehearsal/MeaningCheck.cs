using System.Collections;
using System.Text;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.States;

/// <summary>Finds the values of one state that keep their stored form, but get another meaning: an enum's number, and a
/// time that has lost its offset.</summary>
/// <remarks>It visits the object that was read, not its JSON. So it also sees the enums in members of the type
/// <c>object</c>, and those in binary states.</remarks>
/// <param name="hasOwnSerializer">Whether the application's serializer may store enums by name, unknown to us.</param>
/// <param name="shifted">The times that this build writes with another offset than the stored one.</param>
internal sealed class MeaningCheck(MemberFacts classes, TriedObject tried, byte[] stored, bool hasOwnSerializer,
    HashSet<DateTimeOffset> shifted)
{
    private readonly bool _isJson = JsonText.IsJson(stored);
    private readonly Stack<(object Value, Place Place)> _waiting = [];
    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);

    public void Run(object? state, string name)
    {
        Add(state, new(name, null, null, 0));
        while (_waiting.TryPop(out (object Value, Place Place) next))
        {
            // A getter may make new objects without end.
            if (next.Place.Depth <= JsonNet.MaxDepth
                && ApplicationCode.FailureOf(() => Open(next.Value, next.Place)) is null) continue;
            tried.Remarks.Add($"whose enums and times are not all checked, because {next.Place} cannot be listed");
            if (next.Place.Depth > JsonNet.MaxDepth) return;
        }
    }

    private static bool IsPlain(Type? type) => type is { IsPrimitive: true } || type == typeof(string)
        || type == typeof(decimal) || type == typeof(Guid) || type == typeof(DateTimeOffset);

    private void Add(object? value, Place place)
    {
        if (value is null || IsPlain(value.GetType())) return;
        if (value is Enum number) CheckEnum(number, place);
        else if (value is DateTime time) CheckTime(time, place);
        else if (value is ValueType || _seen.Add(value)) _waiting.Push((value, place with { Depth = place.Depth + 1 }));
    }

    private void Open(object value, Place place)
    {
        Type type = value.GetType();
        ClassFacts facts = classes.Of(null, type);
        if (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(KeyValuePair<,>))
            AddPair(value, place, hasKeyByName: false);
        else if (_isJson && facts.Contract is JsonContainerContract { ItemConverter: not null }) return;
        else if (facts.Contract is JsonObjectContract owner) AddMembers(value, owner, facts, place);
        else if (facts.Contract is JsonDictionaryContract dictionary && value is IEnumerable pairs)
        {
            bool hasKeyByName = _isJson && dictionary.DictionaryKeyType is { IsEnum: true };
            foreach (object pair in pairs) AddPair(pair, place, hasKeyByName);
        }
        else if (facts.Contract is JsonArrayContract list && !IsPlain(list.CollectionItemType))
        {
            foreach (object? item in (IEnumerable)value) Add(item, place);
        }
    }

    private void AddPair(object pair, Place place, bool hasKeyByName)
    {
        if (!hasKeyByName) Add(pair.GetType().GetProperty("Key")!.GetValue(pair), place);
        Add(pair.GetType().GetProperty("Value")!.GetValue(pair), place);
    }

    private void AddMembers(object value, JsonObjectContract owner, ClassFacts facts, Place outer)
    {
        foreach (JsonProperty member in owner.Properties)
        {
            if (member.ValueProvider is not StateMember access || IsPlain(member.PropertyType)
                || facts.OnlyShown.Contains(member.PropertyName!)
                || (_isJson && (member.Converter ?? member.ItemConverter) is not null)) continue;
            // The member that holds a tuple, or another generic class, knows the types in it.
            Add(access.Get(value), member.DeclaringType!.IsGenericType ? outer
                : new(facts.Name, member.PropertyName, classes.Meanings.FormerTypesOf(member, owner), outer.Depth));
        }
    }

    private void CheckEnum(Enum value, Place place)
    {
        Type type = value.GetType();
        if (!TypeRow.IsOwnEnum(type) || (_isJson && IsStoredByName(value))) return;
        if (classes.Meanings.ChangeOf(type, place.FormerTypes?.GetValueOrDefault(type)) is not { } change)
        {
            tried.Remarks.Add($"with the enum {classes.Of(null, type).Name}, which is not checked: the backup does not "
                + "have its names");
            return;
        }
        (Finding[] found, bool isAmbiguous) = change.Judge(TypeRow.NumberOf(value));
        tried.Found.AddRange(found);
        if (!isAmbiguous) return;
        tried.Remarks.Add($"with a number of the enum {classes.Of(null, type).Name} that an earlier build used for "
            + "another member; which build wrote it is not checked");
    }

    private bool IsStoredByName(Enum value) => classes.Of(null, value.GetType()).Contract is null
        || (hasOwnSerializer
            && Encoding.UTF8.GetString(stored).Contains($"\"{value}\"", StringComparison.OrdinalIgnoreCase));

    /// <summary>A stored offset makes a DateTime local. Only the member's former type tells whether it was local
    /// before.</summary>
    private void CheckTime(DateTime time, Place place)
    {
        if (time.Kind != DateTimeKind.Local || !_isJson) return;
        string? former = place.FormerTypes?.GetValueOrDefault(typeof(DateTime));
        if (former == typeof(DateTime).FullName) return;
        if (former == typeof(DateTimeOffset).FullName)
            tried.Found.Add(new(FindingKind.Changed, $"{place}", "it was a DateTimeOffset, and loses its offset"));
        else if (shifted.Contains(time.ToUniversalTime()))
        {
            tried.Found.Add(new(FindingKind.Changed, $"{place}",
                "it gets this machine's offset; it was a DateTimeOffset, or a local time of another zone"));
        }
        else
        {
            tried.Remarks.Add($"with a local time in {place}, which is not checked: the backup does not say whether it "
                + "was a DateTimeOffset");
        }
    }

    /// <summary>The innermost member of the application's classes that holds a value.</summary>
    private readonly record struct Place(
        string Class, string? Member, IReadOnlyDictionary<Type, string>? FormerTypes, int Depth)
    {
        public override string ToString() => Member is null ? Class : $"{Class}.{Member.TrimStart('#')}";
    }
}
