using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Newtonsoft.Json.Serialization;
using JsonTokenType = System.Text.Json.JsonTokenType;
using ObjectCreationHandling = Newtonsoft.Json.ObjectCreationHandling;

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

    /// <param name="parsed">The text, if it has been parsed already.</param>
    /// <param name="existing">The object that Json.NET is to fill.</param>
    /// <returns>Null if nothing is replaced.</returns>
    public byte[]? Rewrite(ReadOnlyMemory<byte> text, Type declared, StoredValue? parsed = null, object? existing = null)
    {
        _text = text;
        if (ContractOf(declared) is { } contract) Visit(parsed ?? StoredValue.ParseWithSymbols(text), contract, existing);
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

    /// <summary>The bytes as stored, before symbols such as <c>NaN</c> were masked.</summary>
    protected ReadOnlySpan<byte> OriginalOf(StoredValue value) => _text.Span[value.Start..value.End];

    /// <summary>Whether the value is a number that the type cannot hold.</summary>
    protected bool IsLossy(StoredValue value, Type declared)
    {
        Type type = Nullable.GetUnderlyingType(declared) ?? declared;
        bool isSymbol = value.Kind == JsonTokenType.Number && !OriginalOf(value).SequenceEqual(value.Bytes);
        return (isSymbol ? Encoding.UTF8.GetString(OriginalOf(value)) : value.Text) is { } text
            ? !LossyNumbers.Fits(text, type, isSymbol ? CultureInfo.InvariantCulture : Codecs.Json.Settings.Culture)
            : value.Kind == JsonTokenType.Number && !LossyNumbers.Fits(value.Bytes, type);
    }

    protected void Replace(int start, int end, byte[] text) => _edits.Add((start, end, text));

    protected void Replace(StoredValue value, string text) => Replace(value.Start, value.End, JsonOutput.Quote(text));

    protected void SetName(StoredValue member, string name) =>
        Replace(member.NameStart, member.Start, [.. JsonOutput.Quote(name), (byte)':']);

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

    protected virtual void VisitToken(StoredValue value, Type declared)
    {
    }

    protected virtual void VisitKey(StoredValue pair, Type? key)
    {
    }

    /// <param name="isConstructed">Whether Json.NET passes stored values to a constructor.</param>
    /// <returns>The parts to visit next, each with the member or parameter that takes it.</returns>
    protected abstract IEnumerable<(StoredValue Part, JsonProperty? Taker)> VisitObject(
        StoredValue stored, JsonObjectContract owner, bool isConstructed);

    /// <summary>Pairs each nested object or list with its member. The stored names come from the member's type, not
    /// from a parameter's.</summary>
    protected static IEnumerable<(StoredValue, JsonProperty?)> NestedParts(
        StoredValue stored, JsonObjectContract owner, Dictionary<JsonProperty, StoredMember> members) =>
        stored.Parts.Where(part => !part.IsOneToken).Select(part => (part,
            members.LastOrDefault(one => one.Value.Value == part).Key
            ?? owner.Properties.GetClosestMatchProperty(part.Name!)
            ?? owner.CreatorParameters.GetClosestMatchProperty(part.Name!)));

    protected JsonContract? ContractOf(Type? type) => Codecs.Classes.ContractOf(type ?? typeof(object));

    /// <param name="isIndirect">Whether Json.NET fills an object that only a getter can show, or else skips the value.</param>
    private void Visit(StoredValue value, JsonContract? declared, object? existing = null, bool isIndirect = false)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (declared is null or JsonLinqContract) return;
        if (value.IsOneToken)
        {
            VisitToken(value, declared.UnderlyingType);
            return;
        }
        JsonContract? contract = value["$type"]?.Text is { } type ? Codecs.Classes.ContractOf(type)
            : existing is null ? declared : ContractOf(existing.GetType());
        if (contract?.UnderlyingType.IsAssignableTo(declared.UnderlyingType) == false
            && StoredClasses.MayBecome(contract.UnderlyingType, declared.UnderlyingType))
            VisitChangedType(value["$type"]!, (contract = declared).UnderlyingType);
        bool outer = HasErrorHandler;
        HasErrorHandler |= contract is { OnErrorCallbacks.Count: > 0 };
        if (contract is JsonObjectContract owner && value.Kind == JsonTokenType.StartObject)
            VisitMembers(value, owner, owner.UnderlyingType.IsInstanceOfType(existing) ? existing : null, isIndirect);
        else if (contract is JsonContainerContract { ItemConverter: null }) VisitItems(value, contract);
        HasErrorHandler = outer;
    }

    private void VisitItems(StoredValue value, JsonContract contract)
    {
        var list = contract as JsonArrayContract;
        foreach (StoredValue part in value.Parts)
        {
            if (part.Kind == JsonTokenType.StartArray
                && (part.Name is "$values" or "$pairs" || list is { IsMultidimensionalArray: true }))
                Visit(part, contract);
            // The items of $pairs name their own classes.
            else if (part.Name is null) Visit(part, ContractOf(list?.CollectionItemType));
            // The dictionary's class and id are none of its values.
            else if (contract is JsonDictionaryContract pairs && part is not { Name: "$type" or "$id" or "$ref", IsOneToken: true })
            {
                VisitKey(part, pairs.DictionaryKeyType);
                Visit(part, ContractOf(pairs.DictionaryValueType));
            }
        }
    }

    private void VisitMembers(StoredValue value, JsonObjectContract owner, object? existing, bool isIndirect)
    {
        if (owner.CreatedType == typeof(object) || value["$ref"] is not null) return;
        bool isConstructed = existing is null && !isIndirect && StateContracts.UsesParameters(owner) && owner.CreatorParameters.Count > 0;
        foreach ((StoredValue part, JsonProperty? taker) in VisitObject(value, owner, isConstructed))
        {
            if (taker is not { Ignored: false, Converter: null, ItemConverter: null } || owner.ItemConverter is not null) continue;
            bool mayFill = !isConstructed && !part.IsOneToken
                && (taker.ObjectCreationHandling ?? Codecs.Json.Settings.ObjectCreationHandling) != ObjectCreationHandling.Replace;
            StateMember? filled = mayFill ? taker.ValueProvider as StateMember : null;
            Visit(part, ContractOf(taker.PropertyType), filled?.PeekFilled(existing), filled is { IsIndirect: true });
        }
    }
}
