using System.Runtime.CompilerServices;
using System.Text.Json;
using Newtonsoft.Json.Serialization;
using JsonProperty = Newtonsoft.Json.Serialization.JsonProperty;

namespace Orleans.Raft.Server;

/// <summary>
/// Makes each <c>$defaults</c> of an edited state agree with the members beside it. Version 0.4.0 ignores a stored
/// zero, false or null that the list does not name, and any other value that it does name. Only the class tells which values
/// are defaults: 0 is one for an <c>int</c>, but not for an <c>int?</c>. All other bytes stay.
/// </summary>
internal sealed class EditedDefaults(StateCodecs codecs)
{
    private const string Name = "$defaults";

    private readonly List<(Range Place, byte[] Text)> _edits = [];

    /// <param name="state">Well-formed JSON, which the class can read.</param>
    /// <returns>Null if the state needs no change.</returns>
    public static byte[]? Fix(StateCodecs codecs, ReadOnlySpan<byte> state, Type declared)
    {
        var defaults = new EditedDefaults(codecs);
        Utf8JsonReader json = StateReader.Open(state);
        defaults.Visit(ref json, state, codecs.Classes.ContractOf(declared));
        if (defaults._edits is []) return null;
        (var output, int done) = (new JsonOutput(), 0);
        foreach ((Range place, byte[] text) in defaults._edits.OrderBy(edit => edit.Place.Start.Value))
        {
            output.Add(state[done..place.Start]);
            output.Add(text);
            done = place.End.Value;
        }
        output.Add(state[done..]);
        return output.Written.ToArray();
    }

    private JsonContract? ContractOf(Type? type) => codecs.Classes.ContractOf(type ?? typeof(object));

    private void Visit(ref Utf8JsonReader json, ReadOnlySpan<byte> state, JsonContract? contract)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (contract is null or JsonLinqContract) json.Skip();
        else if (json.TokenType == JsonTokenType.StartObject) VisitObject(ref json, state, contract);
        else if (json.TokenType == JsonTokenType.StartArray)
        {
            // The items of $pairs name their own classes.
            JsonContract? item = contract is JsonArrayContract { ItemConverter: not null } ? null
                : ContractOf((contract as JsonArrayContract)?.CollectionItemType);
            while (json.Read() && json.TokenType != JsonTokenType.EndArray) Visit(ref json, state, item);
        }
    }

    private void VisitObject(ref Utf8JsonReader json, ReadOnlySpan<byte> state, JsonContract? contract)
    {
        List<(string Name, bool IsDefault)> values = [];
        List<Range> places = [];
        ReadOnlySpan<byte> whole = state[(int)json.TokenStartIndex..];
        (int position, string listed) = (-1, "");
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            (string name, int start) = (StateReader.TextOf(ref json)!, (int)json.TokenStartIndex);
            json.Read();
            JsonContract? inner = null;
            if (name == "$type" && StateReader.TextOf(ref json) is { } type) contract = codecs.Classes.ContractOf(type);
            else if (name is "$values" or "$pairs") inner = contract;
            else if (contract is JsonDictionaryContract { ItemConverter: null } dictionary)
                inner = ContractOf(dictionary.DictionaryValueType);
            else if (contract is JsonObjectContract owner && owner.Properties.Contains(Name))
            {
                if (name == Name) (position, listed) = (places.Count, StateReader.TextOf(ref json) ?? "");
                else if (Find(owner, name, whole) is ({ Ignored: false, PropertyType: { } declared } member, { } listedAs))
                {
                    bool isConverted = (member.Converter ?? member.ItemConverter ?? owner.ItemConverter) is not null;
                    inner = isConverted ? null : ContractOf(declared);
                    if (member.ValueProvider is StateMember { CanAssign: true }
                        && IsDefault(json, state, member, declared) is { } isDefault)
                        values.Add((listedAs, isDefault));
                }
            }
            Visit(ref json, state, inner);
            places.Add(start..(int)json.BytesConsumed);
        }
        Relist(places, position, listed, values);
    }

    /// <param name="places">Where each member of the object stands, with its name.</param>
    /// <param name="position">That of <c>$defaults</c> among them; negative if there is none.</param>
    private void Relist(List<Range> places, int position, string listed, List<(string Name, bool IsDefault)> values)
    {
        string names = string.Join(',', listed.Split(',', StringSplitOptions.RemoveEmptyEntries)
            .Where(name => !values.Contains((name, false)))
            .Union(values.Where(value => value.IsDefault).Select(value => value.Name)));
        if (names == listed || values is []) return;
        byte[] member = [.. "\"$defaults\":"u8, .. JsonOutput.Quote(names)];
        _edits.Add(position < 0 ? (places[^1].End..places[^1].End, [(byte)',', .. member])
            : names is not ("" or DefaultsMember.Nulls) ? (places[position], member)
            : position > 0 ? (places[position - 1].End..places[position].End, [])
            : (places[0].Start..places[1].Start, []));
    }

    /// <summary>A stored name can be a member's former one, which the reader of the state has looked up.</summary>
    /// <returns>The member, and the name by which <c>$defaults</c> means it.</returns>
    private (JsonProperty? Member, string? Name) Find(JsonObjectContract owner, string name, ReadOnlySpan<byte> whole)
    {
        JsonProperty? member = owner.Properties.GetClosestMatchProperty(name);
        return member is not ({ ValueProvider: StateMember { CanAssign: true } } or { Ignored: true })
            && codecs.Classes.NamesOf(owner).TryFind(name, out string? present) && present is not null
            && StateReader.FindMember(whole, present) is null
                ? (owner.Properties.GetClosestMatchProperty(present), name)
                : (member, member?.PropertyName);
    }

    /// <returns>Null if the stored value alone does not tell.</returns>
    private bool? IsDefault(Utf8JsonReader json, ReadOnlySpan<byte> state, JsonProperty member, Type declared)
    {
        bool isNull = json.TokenType == JsonTokenType.Null;
        if (!declared.IsValueType || Nullable.GetUnderlyingType(declared) is not null) return isNull;
        if (isNull && member.Converter is null) return true;
        int start = (int)json.TokenStartIndex;
        json.Skip();
        ReadOnlySpan<byte> text = state[start..(int)json.BytesConsumed];
        // A struct that refers to an object is no default, but would be read as one without the rest of the state.
        if (text.IndexOf("\"$ref\""u8) >= 0) return false;
        try
        {
            // A struct's own lists of defaults decide what it is read as.
            object? value = member.Converter is { } converter ? codecs.Json.Read(text, declared, converter: converter)
                : new StateReader(codecs, Fix(codecs, text, declared) ?? text.ToArray()).Read(declared);
            return Equals(value, Activator.CreateInstance(declared));
        }
#pragma warning disable CA1031 // The whole state was read, so the value only needs the rest of it. The list stays as it is.
        catch (Exception)
#pragma warning restore CA1031
        {
            return null;
        }
    }
}
