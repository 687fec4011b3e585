using System.Text.Json;
using Newtonsoft.Json.Serialization;
using DefaultValueHandling = Newtonsoft.Json.DefaultValueHandling;
using JsonProperty = Newtonsoft.Json.Serialization.JsonProperty;

namespace Orleans.Raft.States;

/// <summary>Gives members, keys and types their present names in JSON that Json.NET is to read.</summary>
/// <param name="readerResolves">Whether Json.NET asks the reader for the objects of references.</param>
internal sealed class MemberRenamer(StateReader reader, bool readerResolves) : JsonRewriter(reader)
{
    protected override void VisitSharedCollection(StoredValue reference, Type declared)
    {
        if (readerResolves) Replace(reference, Reader.DeclareReference(reference.Text!, declared));
    }

    protected override void VisitChangedType(StoredValue name, Type present) =>
        Replace(name, new TypeName(present, Codecs.Json.Settings).Text);

    /// <summary>Json.NET does not say whether a set has dropped an item. Only the class knows whether two objects are
    /// equal, so those of a former list count as duplicates.</summary>
    protected override void VisitList(StoredValue value, Type? former, Type present)
    {
        if (!StoredDuplicates.IsSet(present) || (former is not null && StoredDuplicates.IsSet(former))) return;
        List<StoredValue> items = (value["$values"] ?? value).Parts;
        string[] tokens =
            [.. items.Where(item => item.IsOneToken).Select(item => Convert.ToHexString(OriginalOf(item)))];
        if (tokens.Distinct().Count() < tokens.Length || (former is not null && items.Count - tokens.Length > 1))
            Reader.ShortenedSet = present;
    }

    protected override void VisitKey(StoredValue pair, Type? key)
    {
        if (key is { IsEnum: true } && !pair.Name!.StartsWith('$')) SetName(pair, Reader.Names.PresentKeyOf(key, pair.Name));
    }

    protected override IEnumerable<(StoredValue, JsonProperty?)> VisitObject(
        StoredValue stored, JsonObjectContract owner, bool isConstructed)
    {
        Dictionary<JsonProperty, StoredMember> members = Reader.Names.Match(stored, owner);
        foreach (JsonProperty member in members.Keys)
        {
            if (member.ValueProvider is StateMember { IsFacade: true } facade)
                Reader.Names.LookUpId(Codecs.Classes.NamesOf(owner), facade);
        }
        Rename(stored, owner, members);
        if (isConstructed) AddParameterDefaults(stored, owner, members);
        return NestedParts(stored, owner, members);
    }

    /// <summary>Json.NET would pass zero or null for a parameter that the object lacks.</summary>
    private void AddParameterDefaults(
        StoredValue stored, JsonObjectContract owner, Dictionary<JsonProperty, StoredMember> members)
    {
        // With an application's own resolver, a write need not list the members that are zero or null.
        if (Codecs.Json.Settings.ContractResolver is not StateContracts { IsUsual: true }) return;

        bool hasDefaultsList = stored["$defaults"] is not null;
        int end = stored.Parts is [.., var last] ? last.End : stored.Start + 1;
        byte[] separator = stored.Parts is [] ? [] : [(byte)','];
        foreach (JsonProperty missing in owner.Properties.Except(members.Keys))
        {
            if (missing.ValueProvider is not StateMember { ParameterDefault: { } value } member) continue;
            if (!Reader.Names.TakesParameterDefault(Codecs.Classes.NamesOf(owner), member, hasDefaultsList)) continue;
            byte[] json = Codecs.Json.Write(value, value.GetType(), converter: missing.Converter);
            Replace(end, end, [.. separator, .. JsonOutput.Quote(missing.PropertyName!), (byte)':', .. json]);
            separator = [(byte)','];
        }
    }

    private void Rename(StoredValue stored, JsonObjectContract owner, Dictionary<JsonProperty, StoredMember> members)
    {
        foreach ((JsonProperty member, StoredMember found) in members)
        {
            if (found.Value is not { } value || found.Name == member.PropertyName) continue;
            // A value that does not fit is renamed too, so that NumberCheck or Json.NET refuses it.
            bool isLossy = member.Converter is null && ContractOf(member.PropertyType) is { } plain && IsLossy(value, plain.UnderlyingType);
            if (!isLossy && UnstoredMembers.IsRemoved(owner.CreatedType, found.Name) && !CanRead(value, member))
            {
                Codecs.Log.Drops(owner.CreatedType, found.Name);
                continue;
            }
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

    /// <summary>A value beside the name counts, unless Json.NET may skip it.</summary>
    private static bool NeedsList(JsonProperty member, StoredMember found) => found.IsListed
        && (found.Value is null or { Kind: JsonTokenType.Null }
            || member.DefaultValueHandling is not (null or DefaultValueHandling.Include));

    /// <summary>False if the id now belongs to a member of another type.</summary>
    private bool CanRead(StoredValue value, JsonProperty member) => value.IsOneToken
        ? ApplicationCode.FailureOf(
            () => Codecs.Json.Read(OriginalOf(value), member.PropertyType!, converter: member.Converter)) is null
        : member.Converter is not null || TypeNameOf(value, handling: null) is not { } name
            || Codecs.Classes.ContractOf(name)?.UnderlyingType is not { } stored
            || stored.IsAssignableTo(member.PropertyType) || StoredClasses.MayBecome(stored, member.PropertyType!);
}
