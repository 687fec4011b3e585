using System.Runtime.CompilerServices;
using System.Text.Json;
using Newtonsoft.Json.Serialization;
using JsonProperty = Newtonsoft.Json.Serialization.JsonProperty;

namespace Orleans.Raft.Server;

/// <summary>
/// Gives renamed members their present names in JSON that Json.NET is to read, and logs the members that it will drop.
/// </summary>
/// <param name="reader">Null if the JSON has just been written. Its classes' names are then only made known.</param>
internal sealed class MemberRenamer(StateCodecs codecs, StateReader? reader)
{
    private readonly List<(Range Place, string Text)> _edits = [];

    /// <summary>Makes the classes in some JSON known, so that their names are saved before it is stored.</summary>
    public static void NoteClasses(StateCodecs codecs, ReadOnlySpan<byte> json, Type declared) =>
        new MemberRenamer(codecs, reader: null).Rename(json, declared);

    /// <returns>Null if the JSON needs no change.</returns>
    public byte[]? Rename(ReadOnlySpan<byte> text, Type declared)
    {
        try
        {
            Utf8JsonReader json = StateReader.Open(text);
            Visit(ref json, text, codecs.Classes.ContractOf(declared));
        }
        catch (JsonException failure)
        {
            // Json.NET accepts more, such as names without quotes, and reports what it does not accept.
            if (reader is not null && text.Contains((byte)'{')) codecs.Log.CannotRename(declared, failure.Message);
            return null;
        }
        if (_edits is []) return null;
        (var output, int done) = (new JsonOutput(), 0);
        foreach ((Range place, string name) in _edits.OrderBy(edit => edit.Place.Start.Value))
        {
            output.Add(text[done..place.Start]);
            output.AddString(name);
            done = place.End.Value;
        }
        output.Add(text[done..]);
        return output.Written.ToArray();
    }

    /// <summary>Where the present string or name stands, with its quotes.</summary>
    private static Range PlaceOf(ref Utf8JsonReader json) =>
        (int)json.TokenStartIndex..((int)json.TokenStartIndex + json.ValueSpan.Length + 2);

    private void Visit(ref Utf8JsonReader json, ReadOnlySpan<byte> text, JsonContract? contract)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (contract is null or JsonLinqContract) json.Skip();
        else if (json.TokenType == JsonTokenType.StartObject) VisitObject(ref json, text, contract);
        else if (json.TokenType != JsonTokenType.StartArray || contract is not JsonArrayContract { ItemConverter: null } list)
            json.Skip();
        else
        {
            JsonContract? item = codecs.Classes.ContractOf(list.CollectionItemType ?? typeof(object));
            while (json.Read() && json.TokenType != JsonTokenType.EndArray)
                Visit(ref json, text, list.IsMultidimensionalArray && json.TokenType == JsonTokenType.StartArray ? list : item);
        }
    }

    private void VisitObject(ref Utf8JsonReader json, ReadOnlySpan<byte> text, JsonContract? contract)
    {
        ReadOnlySpan<byte> whole = text[(int)json.TokenStartIndex..];
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            (string name, Range place) = (StateReader.TextOf(ref json)!, PlaceOf(ref json));
            json.Read();
            JsonContract? inner = null;
            if (name == "$type" && StateReader.TextOf(ref json) is { } type) contract = VisitType(ref json, type, contract);
            else if (name == "$values") inner = contract;
            else if (contract is JsonDictionaryContract { ItemConverter: null } dictionary)
                inner = VisitKey(dictionary, name, place);
            else if (contract is JsonObjectContract members && members.CreatedType != typeof(object))
            {
                if (name == "$defaults") VisitDefaults(ref json, whole, members);
                else inner = VisitMember(whole, members, name, place, text[(int)json.TokenStartIndex..]);
            }
            Visit(ref json, text, inner);
        }
    }

    private JsonContract? VisitType(ref Utf8JsonReader json, string name, JsonContract? declared)
    {
        JsonContract? stored = codecs.Classes.ContractOf(name);
        if (stored is null || declared is null || stored.UnderlyingType.IsAssignableTo(declared.UnderlyingType)
            || !StoredClasses.MayBecome(stored.UnderlyingType, declared.UnderlyingType)) return stored;
        _edits.Add((PlaceOf(ref json), new TypeName(declared.UnderlyingType, codecs.Json.Settings).Text));
        return declared;
    }

    private JsonContract? VisitKey(JsonDictionaryContract dictionary, string name, Range place)
    {
        if (codecs.Classes.NamesOfKeys(dictionary.DictionaryKeyType) is not null && !name.StartsWith('$')
            && reader?.PresentKeyOf(dictionary.DictionaryKeyType!, name) is { } present) _edits.Add((place, present));
        return codecs.Classes.ContractOf(dictionary.DictionaryValueType ?? typeof(object));
    }

    /// <summary>False if the id now belongs to a member of another type.</summary>
    private bool Fits(ReadOnlySpan<byte> value, JsonProperty member)
    {
        Type type = member.PropertyType!;
        Utf8JsonReader json = StateReader.Open(value);
        if (json.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
        {
            byte[] token = value[..(int)json.BytesConsumed].ToArray();
            return ApplicationCode.FailureOf(() => codecs.Json.Read(token, type, converter: member.Converter)) is null;
        }
        if (member.Converter is not null || StateReader.FindMember(value, "$type") is not int offset) return true;
        json = StateReader.Open(value[offset..]);
        return codecs.Classes.ContractOf(StateReader.TextOf(ref json) ?? "")?.UnderlyingType is not { } stored
            || stored.IsAssignableTo(type) || StoredClasses.MayBecome(stored, type);
    }

    /// <returns>The contract of the member's value; null if Json.NET does not read it by one.</returns>
    private JsonContract? VisitMember(
        ReadOnlySpan<byte> whole, JsonObjectContract owner, string name, Range place, ReadOnlySpan<byte> value)
    {
        JsonProperty? member = owner.Properties.GetClosestMatchProperty(name)
            ?? owner.CreatorParameters.GetClosestMatchProperty(name);
        JsonProperty? renamed = FindRenamed(whole, owner, name);
        if (renamed is not null && !Fits(value, renamed)) renamed = member = null;
        if (renamed is not null) _edits.Add((place, renamed.PropertyName!));
        else if (member is null && reader is { Unknown: [] } && owner.ExtensionDataSetter is null && !name.StartsWith('$'))
            codecs.Log.Drops(owner.CreatedType, name);
        return (renamed ?? member) is { Ignored: false, Converter: null, ItemConverter: null, PropertyType: { } type }
            && owner.ItemConverter is null ? codecs.Classes.ContractOf(type) : null;
    }

    private void VisitDefaults(ref Utf8JsonReader json, ReadOnlySpan<byte> whole, JsonObjectContract owner)
    {
        if (reader is null || StateReader.TextOf(ref json) is not { } stored) return;
        List<(bool IsZero, string Name)> defaults = [];
        string[] names = stored.Split(',');
        int nulls = Array.IndexOf(names, DefaultsMember.Nulls);
        foreach ((int position, string name) in names.Index())
        {
            if ((FindRenamed(whole, owner, name) ?? owner.Properties.GetClosestMatchProperty(name))
                is not { ValueProvider: StateMember } member) continue;
            // A struct that is stored too counts, because its constructor may make another default by now.
            byte value = StateReader.FindMember(whole, name) is > 0 and int offset ? whole[offset] : default;
            if (value == '{' && member.DefaultValueHandling is null or Newtonsoft.Json.DefaultValueHandling.Include) continue;
            bool isZero = value != 'n' && (nulls < 0 ? reader.WasZero(codecs.Classes.NamesOf(owner), member) : position < nulls);
            defaults.Add((isZero, member.PropertyName!));
        }
        string present = DefaultsMember.Join(defaults.ToLookup(one => one.IsZero, one => one.Name));
        // A name with a comma is left as it is.
        if (present != stored && !owner.Properties.Any(one => one.PropertyName!.Contains(',')))
            _edits.Add((PlaceOf(ref json), present));
    }

    /// <summary>The member that has the name's id, if the object lacks it. A name that has an id keeps its member.</summary>
    private JsonProperty? FindRenamed(ReadOnlySpan<byte> whole, JsonObjectContract owner, string name)
    {
        FormerNames names = codecs.Classes.NamesOf(owner);
        if (reader is null || name.StartsWith('$') || names.Present.Contains(name, StringComparer.OrdinalIgnoreCase)) return null;
        foreach (string present in names.Present)
        {
            if (StateReader.FindMember(whole, present) is null && reader.PresentNameOf(names, name) == present)
                return owner.Properties.GetClosestMatchProperty(present);
        }
        return null;
    }
}
