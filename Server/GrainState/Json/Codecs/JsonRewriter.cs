using System.Runtime.CompilerServices;
using Newtonsoft.Json.Serialization;
using JsonTokenType = System.Text.Json.JsonTokenType;

namespace Orleans.Raft.Server;

/// <summary>Walks stored JSON beside the contracts that read it, and replaces parts of it. All other bytes stay.</summary>
internal abstract class JsonRewriter(StateReader reader)
{
    private readonly List<(int Start, int End, byte[] Text)> _edits = [];
    private ReadOnlyMemory<byte> _text;

    protected StateReader Reader => reader;

    protected StateCodecs Codecs => reader.Codecs;

    /// <summary>Whether Json.NET would offer an error in the visited value to a handler of the application.</summary>
    protected bool HasErrorHandler { get; private set; } = reader.Codecs.Json.HasErrorHandler;

    /// <returns>Null if nothing is replaced.</returns>
    protected byte[]? Rewrite(ReadOnlyMemory<byte> text, Type declared)
    {
        _text = text;
        if (ContractOf(declared) is { } contract) Visit(StoredValue.ParseWithSymbols(text), contract);
        if (_edits is []) return null;
        (var output, int done) = (new JsonOutput(), 0);
        foreach ((int start, int end, byte[] replacement) in _edits.OrderBy(edit => edit.Start))
        {
            // The edit lies in a part that is already removed or replaced.
            if (start < done) continue;
            output.Add(text.Span[done..start]);
            output.Add(replacement);
            done = end;
        }
        output.Add(text.Span[done..]);
        return output.Written.ToArray();
    }

    protected static JsonProperty? ParameterOf(JsonObjectContract owner, string name) =>
        StateContracts.UsesParameters(owner) ? owner.CreatorParameters.GetClosestMatchProperty(name) : null;

    /// <summary>The bytes as stored, before symbols such as <c>NaN</c> were masked.</summary>
    protected ReadOnlySpan<byte> OriginalOf(StoredValue value) => _text.Span[value.Start..value.End];

    protected void Replace(int start, int end, byte[] text) => _edits.Add((start, end, text));

    protected void Replace(StoredValue value, string text) => Replace(value.Start, value.End, JsonOutput.Quote(text));

    /// <summary>Removes one of an object's several members, with a comma.</summary>
    protected void Remove(StoredValue owner, StoredValue member)
    {
        if (owner.Parts.IndexOf(member) is > 0 and int position) Replace(owner.Parts[position - 1].End, member.End, []);
        else Replace(member.NameStart, owner.Parts[1].NameStart, []);
    }

    /// <summary>Gets the <c>$type</c> of a value that is read as another type.</summary>
    protected virtual void VisitChangedType(StoredValue name, Type present)
    {
    }

    /// <summary>Gets a value of one token, unless it is a member of an object.</summary>
    protected virtual void VisitToken(StoredValue value, Type declared)
    {
    }

    protected virtual void VisitKey(StoredValue pair, Type? key)
    {
    }

    protected abstract void VisitObject(
        StoredValue stored, JsonObjectContract owner, Dictionary<JsonProperty, StoredMember> members);

    private JsonContract? ContractOf(Type? type) => Codecs.Classes.ContractOf(type ?? typeof(object));

    private void Visit(StoredValue value, JsonContract? declared, bool skipsObjects = false)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (declared is null or JsonLinqContract || (skipsObjects && declared is JsonObjectContract)) return;
        if (value.IsOneToken)
        {
            VisitToken(value, declared.UnderlyingType);
            return;
        }
        JsonContract? contract = value["$type"]?.Text is { } type ? Codecs.Classes.ContractOf(type) : declared;
        if (contract?.UnderlyingType.IsAssignableTo(declared.UnderlyingType) == false
            && StoredClasses.MayBecome(contract.UnderlyingType, declared.UnderlyingType))
            VisitChangedType(value["$type"]!, (contract = declared).UnderlyingType);
        bool outer = HasErrorHandler;
        HasErrorHandler |= contract is { OnErrorCallbacks.Count: > 0 };
        if (contract is JsonObjectContract owner && value.Kind == JsonTokenType.StartObject) VisitMembers(value, owner);
        else if (contract is JsonContainerContract { ItemConverter: null }) VisitItems(value, contract, skipsObjects);
        HasErrorHandler = outer;
    }

    private void VisitItems(StoredValue value, JsonContract contract, bool skipsObjects)
    {
        var list = contract as JsonArrayContract;
        foreach (StoredValue part in value.Parts)
        {
            if (part.Kind == JsonTokenType.StartArray
                && (part.Name is "$values" or "$pairs" || list is { IsMultidimensionalArray: true }))
                Visit(part, contract, skipsObjects);
            // The items of $pairs name their own classes.
            else if (part.Name is null) Visit(part, ContractOf(list?.CollectionItemType), skipsObjects);
            // The dictionary's class and id are none of its values.
            else if (contract is JsonDictionaryContract pairs && part is not { Name: "$type" or "$id" or "$ref", IsOneToken: true })
            {
                VisitKey(part, pairs.DictionaryKeyType);
                Visit(part, ContractOf(pairs.DictionaryValueType), skipsObjects);
            }
        }
    }

    private void VisitMembers(StoredValue value, JsonObjectContract owner)
    {
        if (owner.CreatedType == typeof(object) || value["$ref"] is not null) return;
        Dictionary<JsonProperty, StoredMember> members = reader.Names.Match(value, owner);
        VisitObject(value, owner, members);
        foreach (StoredValue part in value.Parts.Where(part => !part.IsOneToken && owner.ItemConverter is null))
        {
            JsonProperty? member = members.LastOrDefault(one => one.Value.Value == part).Key
                ?? owner.Properties.GetClosestMatchProperty(part.Name!)
                ?? owner.CreatorParameters.GetClosestMatchProperty(part.Name!);
            if (member is not { Ignored: false, Converter: null, ItemConverter: null }) continue;
            Visit(part, ContractOf(member.PropertyType));
            // Without a $type, Json.NET converts a collection's items to those of the constructor's parameter.
            if (ParameterOf(owner, member.PropertyName!) is { Converter: null, ItemConverter: null } parameter
                && part["$type"] is null && !member.PropertyType!.IsAssignableTo(parameter.PropertyType))
                Visit(part, ContractOf(parameter.PropertyType), skipsObjects: true);
        }
    }
}
