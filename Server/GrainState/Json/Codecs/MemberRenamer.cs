using System.Globalization;
using System.Text;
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

    protected override void VisitToken(StoredValue value, Type declared) => RefuseIfLossy(value, declared);

    protected override void VisitKey(StoredValue pair, Type? key)
    {
        if (key is not null && !LossyNumbers.KeyFits(pair.Name!, key)) SetName(pair, ThrowOrMakeUnreadable(pair.Name, key));
        if (key is { IsEnum: true } && !pair.Name!.StartsWith('$')) SetName(pair, Reader.Names.PresentKeyOf(key, pair.Name));
    }

    protected override void VisitObject(
        StoredValue stored, JsonObjectContract owner, Dictionary<JsonProperty, StoredMember> members)
    {
        // A constructor's parameter need not have a member.
        foreach (StoredValue part in stored.Parts)
            if (ParameterOf(owner, part.Name!) is { } parameter && owner.Properties.GetClosestMatchProperty(part.Name!) is null)
                RefuseIfLossy(part, parameter, owner);
        foreach ((JsonProperty member, StoredMember found) in members)
        {
            if (found.Value is not { } value) continue;
            bool isRefused = RefuseIfLossy(value, member, owner);
            if (found.Name == member.PropertyName) continue;
            // A refused value is renamed too, so that the error handler sees it.
            if (!isRefused && !CanRead(value, member))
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

    /// <summary>Checks a member's value, unless a converter reads it or nothing takes it.</summary>
    private bool RefuseIfLossy(StoredValue value, JsonProperty member, JsonObjectContract owner)
    {
        JsonProperty? taker = ParameterOf(owner, member.PropertyName!)
            ?? (member.ValueProvider is StateMember { CanAssign: false } ? null : member);
        return taker is { Ignored: false } && (taker.Converter ?? member.Converter ?? owner.ItemConverter) is null
            && Codecs.Classes.ContractOf(taker.PropertyType!) is { } contract && RefuseIfLossy(value, contract.UnderlyingType);
    }

    /// <returns>Whether the value is refused, and an error handler is to decide.</returns>
    private bool RefuseIfLossy(StoredValue value, Type declared)
    {
        Type type = Nullable.GetUnderlyingType(declared) ?? declared;
        bool isSymbol = value.Kind == JsonTokenType.Number && !OriginalOf(value).SequenceEqual(value.Bytes);
        bool fits = (isSymbol ? Encoding.UTF8.GetString(OriginalOf(value)) : value.Text) is { } text
            ? LossyNumbers.Fits(text, type, isSymbol ? CultureInfo.InvariantCulture : Codecs.Json.Settings.Culture)
            : value.Kind != JsonTokenType.Number || LossyNumbers.Fits(value.Bytes, type);
        if (!fits) Replace(value, ThrowOrMakeUnreadable(value.Name, type));
        return !fits;
    }

    /// <summary>Throws, unless there is an error handler.</summary>
    /// <returns>A text that Json.NET cannot read as a number, so that it asks the handler.</returns>
    private string ThrowOrMakeUnreadable(string? name, Type type)
    {
        var failure = new LossyNumberException(name, type);
        return HasErrorHandler ? failure.Message : throw failure;
    }

    /// <summary>A value beside the name counts, unless Json.NET may skip it.</summary>
    private static bool NeedsList(JsonProperty member, StoredMember found) => found.IsListed
        && (found.Value is null or { Kind: JsonTokenType.Null }
            || member.DefaultValueHandling is not (null or DefaultValueHandling.Include));

    private void SetName(StoredValue member, string name) =>
        Replace(member.NameStart, member.Start, [.. JsonOutput.Quote(name), (byte)':']);

    /// <summary>False if the id now belongs to a member of another type.</summary>
    private bool CanRead(StoredValue value, JsonProperty member) => value.IsOneToken
        ? ApplicationCode.FailureOf(
            () => Codecs.Json.Read(OriginalOf(value), member.PropertyType!, converter: member.Converter)) is null
        : member.Converter is not null || value["$type"]?.Text is not { } name
            || Codecs.Classes.ContractOf(name)?.UnderlyingType is not { } stored
            || stored.IsAssignableTo(member.PropertyType) || StoredClasses.MayBecome(stored, member.PropertyType!);
}
