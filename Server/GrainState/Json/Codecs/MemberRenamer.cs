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

    /// <summary>The stored members that have got another name.</summary>
    public List<(Type Class, string Name)> Renamed { get; } = [];

    /// <summary>Makes the classes in some JSON known, so that their names are saved before it is stored.</summary>
    public static void NoteClasses(StateCodecs codecs, ReadOnlySpan<byte> json, Type declared) =>
        new MemberRenamer(codecs, reader: null).Rename(json, declared);

    /// <returns>Null if the JSON needs no change.</returns>
    public byte[]? Rename(ReadOnlySpan<byte> text, Type declared)
    {
        try
        {
            var json = new Utf8JsonReader(text,
                new() { MaxDepth = JsonNet.MaxDepth, CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
            json.Read();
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
            if (name == "$type" && StateReader.TextOf(ref json) is { } type) contract = codecs.Classes.ContractOf(type);
            else if (name == "$values") inner = contract;
            else if (contract is JsonDictionaryContract { ItemConverter: null } dictionary)
                inner = codecs.Classes.ContractOf(dictionary.DictionaryValueType ?? typeof(object));
            else if (contract is JsonObjectContract members && members.CreatedType != typeof(object))
            {
                if (name == "$defaults") VisitDefaults(ref json, whole, members);
                else inner = VisitMember(whole, members, name, place);
            }
            Visit(ref json, text, inner);
        }
    }

    /// <returns>The contract of the member's value; null if Json.NET does not read it by one.</returns>
    private JsonContract? VisitMember(ReadOnlySpan<byte> whole, JsonObjectContract owner, string name, Range place)
    {
        JsonProperty? member = owner.Properties.GetClosestMatchProperty(name)
            ?? owner.CreatorParameters.GetClosestMatchProperty(name);
        if (!TryFindRenamed(whole, owner, name, out JsonProperty? renamed)) return null;
        if (renamed is not null)
        {
            _edits.Add((place, renamed.PropertyName!));
            Renamed.Add((owner.CreatedType, name));
        }
        else if (member is null && reader is not null && owner.ExtensionDataSetter is null && !name.StartsWith('$'))
        {
            codecs.Log.Drops(owner.CreatedType, name);
        }
        return (renamed ?? member) is { Ignored: false, Converter: null, ItemConverter: null, PropertyType: { } type }
            && owner.ItemConverter is null ? codecs.Classes.ContractOf(type) : null;
    }

    private void VisitDefaults(ref Utf8JsonReader json, ReadOnlySpan<byte> whole, JsonObjectContract owner)
    {
        if (StateReader.TextOf(ref json) is not { } stored) return;
        string[] names = stored.Split(',');
        for (int i = 0; i < names.Length; i++)
        {
            if (TryFindRenamed(whole, owner, names[i], out JsonProperty? renamed) && renamed is not null)
                names[i] = renamed.PropertyName!;
        }
        if (string.Join(',', names) is var present && present != stored) _edits.Add((PlaceOf(ref json), present));
    }

    /// <summary>A name that the class can still set wins over the id. A getter that is left behind does not.</summary>
    /// <param name="renamed">Null also if the object has the id's present name too.</param>
    /// <returns>False if the name must be looked up first.</returns>
    private bool TryFindRenamed(ReadOnlySpan<byte> whole, JsonObjectContract owner, string name, out JsonProperty? renamed)
    {
        renamed = null;
        FormerNames names = codecs.Classes.NamesOf(owner);
        if (reader is null || name.StartsWith('$') || owner.CreatorParameters.GetClosestMatchProperty(name) is not null
            || owner.Properties.GetClosestMatchProperty(name) is { Writable: true } or { Ignored: true }) return true;
        if (!names.TryFind(name, out string? present))
        {
            reader.AddUnknown(new(names, name));
            return false;
        }
        if (present is not null && StateReader.FindMember(whole, present) is null)
            renamed = owner.Properties.GetClosestMatchProperty(present);
        return true;
    }
}
