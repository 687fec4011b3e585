using System.Globalization;
using System.Text.Json;
using Newtonsoft.Json.Serialization;
using DefaultValueHandling = Newtonsoft.Json.DefaultValueHandling;
using JsonProperty = Newtonsoft.Json.Serialization.JsonProperty;

namespace Orleans.Raft.Server;

/// <summary>Gives members, keys and types their present names in JSON that Json.NET is to read. Refuses
/// <see cref="LossyNumbers"/>.</summary>
internal sealed class MemberRenamer(StateReader reader) : JsonRewriter(reader)
{
    /// <returns>Null if the JSON needs no change.</returns>
    public byte[]? Rename(ReadOnlyMemory<byte> text, Type declared)
    {
        try
        {
            return Rewrite(text, declared);
        }
        catch (JsonException failure)
        {
            // Json.NET accepts more, such as names without quotes, and reports what it does not accept.
            if (text.Span.Contains((byte)'{')) Codecs.Log.CannotRename(declared, failure.Message);
            return null;
        }
    }

    protected override void VisitChangedType(StoredValue name, Type present) =>
        Replace(name, new TypeName(present, Codecs.Json.Settings).Text);

    protected override void VisitToken(StoredValue value, Type declared)
    {
        Type type = Nullable.GetUnderlyingType(declared) ?? declared;
        bool isLossy = value.Text is { } text
            ? LossyNumbers.ChangesText(text, type, Codecs.Json.Settings.Culture)
            : value.Kind == JsonTokenType.Number && LossyNumbers.ChangesNumber(value.Bytes, type);
        if (isLossy) throw new LossyNumberException(value.Name, type);
    }

    protected override void VisitKey(StoredValue pair, Type? key)
    {
        if (key is not null && LossyNumbers.ChangesText(pair.Name!, key, CultureInfo.InvariantCulture))
            throw new LossyNumberException(pair.Name, key);
        if (key is { IsEnum: true } && !pair.Name!.StartsWith('$')) SetName(pair, Reader.Names.PresentKeyOf(key, pair.Name));
    }

    protected override void VisitObject(
        StoredValue stored, JsonObjectContract owner, Dictionary<JsonProperty, StoredMember> members)
    {
        foreach ((JsonProperty member, StoredMember found) in members)
        {
            if (found.Value is not { } value) continue;
            bool isRenamed = found.Name != member.PropertyName;
            if (isRenamed && !Fits(value, member))
            {
                Codecs.Log.Drops(owner.CreatedType, found.Name);
                continue;
            }
            if (PlainTypeOf(member, owner) is { } type) VisitToken(value, type);
            if (!isRenamed) continue;
            // Of two values with one name, Json.NET keeps the last.
            if (stored[member.PropertyName!] is { } getter && getter.Start > value.Start) Remove(stored, getter);
            SetName(value, member.PropertyName!);
        }
        // A list with a comma in a name is left as it is.
        if (stored["$defaults"] is not { } list || owner.Properties.Any(one => one.PropertyName!.Contains(','))) return;
        string present = DefaultsMember.Join(members.Where(one => NeedsList(one.Key, one.Value))
            .ToLookup(one => IsZero(one.Key, one.Value), one => one.Key.PropertyName!));
        if (present != list.Text) Replace(list, present);

        bool IsZero(JsonProperty member, StoredMember found) => found.Value?.Kind != JsonTokenType.Null
            && (found.IsZero ?? Reader.Names.WasZero(Codecs.Classes.NamesOf(owner), member));
    }

    /// <summary>The type as which Json.NET reads a member's value; null if a converter reads it, or nothing takes it.</summary>
    private Type? PlainTypeOf(JsonProperty member, JsonObjectContract owner)
    {
        JsonProperty? taker = owner.CreatorParameters.GetClosestMatchProperty(member.PropertyName!)
            ?? (member.ValueProvider is StateMember { CanAssign: false } ? null : member);
        return taker is null || (taker.Converter ?? member.Converter ?? owner.ItemConverter) is not null
            ? null
            : Codecs.Classes.ContractOf(taker.PropertyType!)?.UnderlyingType;
    }

    /// <summary>A value beside the name counts, unless Json.NET may skip it.</summary>
    private static bool NeedsList(JsonProperty member, StoredMember found) => found.IsListed
        && (found.Value is null or { Kind: JsonTokenType.Null }
            || member.DefaultValueHandling is not (null or DefaultValueHandling.Include));

    private void SetName(StoredValue member, string name) =>
        Replace(member.NameStart, member.Start, [.. JsonOutput.Quote(name), (byte)':']);

    /// <summary>False if the id now belongs to a member of another type.</summary>
    private bool Fits(StoredValue value, JsonProperty member) => value.IsOneToken
        ? ApplicationCode.FailureOf(
            () => Codecs.Json.Read(value.Bytes, member.PropertyType!, converter: member.Converter)) is null
        : member.Converter is not null || value["$type"]?.Text is not { } name
            || Codecs.Classes.ContractOf(name)?.UnderlyingType is not { } stored
            || stored.IsAssignableTo(member.PropertyType) || StoredClasses.MayBecome(stored, member.PropertyType!);
}
