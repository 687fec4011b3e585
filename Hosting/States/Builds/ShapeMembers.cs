using System.Collections;
using System.Reflection;
using System.Text.Json.Serialization;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Finds the members that a format stores for one class of a hierarchy.</summary>
internal static class ShapeMembers
{
    public static IEnumerable<ShapeMember> Of(
        JsonObjectContract owner, Type level, StoredFormat format, bool isOfParameters) => format switch
        {
            StoredFormat.Binary => OfBinary(owner, level, isOfParameters),
            StoredFormat.Text => isOfParameters ? [] : OfText(owner, level),
            StoredFormat.Other => OfJson(owner, level, isOfParameters).Select(WithKindOfCollection),
            _ => OfJson(owner, level, isOfParameters),
        };

    /// <summary>The declared type of a field or property; null if the class has none of that name.</summary>
    public static Type? TypeOf(Type level, string name) => level.GetField(name, StateContracts.Declared)?.FieldType
        ?? Array.Find(level.GetProperties(StateContracts.Declared), property => property.Name == name)?.PropertyType;

    public static ValueForm FormOf(Type declared) => (Nullable.GetUnderlyingType(declared) ?? declared) switch
    {
        var type when type.IsEnum || type.IsDefined(typeof(Newtonsoft.Json.JsonConverterAttribute), inherit: true) =>
            ValueForm.Any,
        var type when type == typeof(string) => ValueForm.Text,
        var type when type == typeof(bool) => ValueForm.Boolean,
        var type when Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.Decimal => ValueForm.Number,
        var type when type.IsAssignableTo(typeof(IEnumerable)) => ValueForm.Collection,
        var type => MemberIds.IsMarked(type) && MemberIds.IsOwn(type) ? ValueForm.Object : ValueForm.Any,
    };

    private static IEnumerable<ShapeMember> OfJson(JsonObjectContract owner, Type level, bool isOfParameters)
    {
        foreach (JsonProperty member in owner.Properties.Where(one => one.ValueProvider is StateMember))
        {
            MemberId id = Array.Find(MemberIds.Of(level), one => one.Name == member.UnderlyingName);
            bool hasId = id.Name is not null;
            bool isOfLevel = hasId || (member.DeclaringType == level && !UnstoredMembers.IsDerived(member, owner));
            if (!isOfLevel || id.IsParameter != isOfParameters) continue;

            bool isCompared = IsCompared(member, level);
            yield return new(hasId ? TypeShape.TextOf(id.Id) : "", member.PropertyName!,
                isCompared ? FormOf(member.PropertyType!) : ValueForm.Any)
            {
                Property = isCompared ? member : null,
                HasExplicitId = MemberDeclarations.HasExplicitId(level, member.UnderlyingName!),
                FormerNames = MemberDeclarations.FormerNamesOf(level, member.UnderlyingName!),
            };
        }
    }

    /// <summary>A serializer may store the class of a collection, as Orleans' own JSON serializer does.</summary>
    private static ShapeMember WithKindOfCollection(ShapeMember member) =>
        member.Property?.PropertyType is { } type ? member with { Form = BinaryFormOf(type) } : member;

    private static IEnumerable<ShapeMember> OfBinary(JsonObjectContract owner, Type level, bool isOfParameters)
    {
        foreach (MemberId id in MemberIds.Of(level).Where(id => id.IsParameter == isOfParameters))
        {
            Type? type = level.IsGenericType ? null : TypeOf(level, id.Name);
            JsonProperty? member = owner.Properties.FirstOrDefault(one => one.UnderlyingName == id.Name);
            yield return new(TypeShape.TextOf(id.Id), id.Name, type is null ? ValueForm.Any : BinaryFormOf(type))
            {
                Property = type is not null && member?.ValueProvider is StateMember ? member : null,
                HasExplicitId = MemberDeclarations.HasExplicitId(level, id.Name),
                FormerNames = MemberDeclarations.FormerNamesOf(level, id.Name),
            };
        }
    }

    private static IEnumerable<ShapeMember> OfText(JsonObjectContract owner, Type level)
    {
        foreach (JsonProperty member in owner.Properties.Where(one => one.DeclaringType == level))
        {
            if (member.UnderlyingName is not { } name || UnstoredMembers.IsOnlyShown(member, owner)) continue;
            bool isPublic = level.GetMember(name, BindingFlags.Public | BindingFlags.Instance) is not [];
            bool isIgnored = MemberDeclarations.Find<JsonIgnoreAttribute>(level, name)
                .Any(ignore => ignore.Condition == JsonIgnoreCondition.Always);
            if (!isPublic || isIgnored) continue;

            bool isCompared = member.ValueProvider is StateMember && IsCompared(member, level)
                && !MemberDeclarations.Find<JsonConverterAttribute>(level, name).Any();
            string stored =
                MemberDeclarations.Find<JsonPropertyNameAttribute>(level, name).FirstOrDefault()?.Name ?? name;
            yield return new(Id: "", stored, isCompared ? FormOf(member.PropertyType!) : ValueForm.Any)
            {
                Property = isCompared ? member : null,
            };
        }
    }

    /// <summary>A generic class has one history for all its type arguments.</summary>
    private static bool IsCompared(JsonProperty member, Type level) =>
        !level.IsGenericType && (member.Converter ?? member.ItemConverter) is null;

    /// <summary>The value of an interface is stored with the name of its class, so any class may stand in for it.
    /// </summary>
    private static ValueForm BinaryFormOf(Type type)
    {
        ValueForm form = FormOf(type);
        if (form != ValueForm.Collection) return form;
        if (type.IsInterface) return ValueForm.Any;
        if (type.IsArray) return ValueForm.Array;

        Type kind = MemberIds.DefinitionOf(type);
        if (kind == typeof(List<>)) return ValueForm.List;
        if (kind == typeof(HashSet<>)) return ValueForm.Set;
        return kind == typeof(Dictionary<,>) ? ValueForm.Dictionary : ValueForm.Collection;
    }
}
