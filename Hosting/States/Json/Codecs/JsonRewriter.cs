using System.Globalization;
using System.Text;
using Newtonsoft.Json.Serialization;
using JsonTokenType = System.Text.Json.JsonTokenType;
using MetadataPropertyHandling = Newtonsoft.Json.MetadataPropertyHandling;
using ObjectCreationHandling = Newtonsoft.Json.ObjectCreationHandling;
using TypeNameHandling = Newtonsoft.Json.TypeNameHandling;

namespace Orleans.Raft.States;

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
        if (ContractOf(declared) is { } contract) Visit(parsed ?? StoredValue.ParseWithSymbols(text), contract, new Place(Existing: existing));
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
        if (!isSymbol && value.Text is { } quoted
            && !LossyNumbers.KeepsForm(quoted, type, Codecs.Json.Settings.Culture)) return true;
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

    /// <summary>Gets a value that is read as a list, an array or a set.</summary>
    /// <param name="former">The type that the value names; null if it names none.</param>
    protected virtual void VisitList(StoredValue value, Type? former, Type present)
    {
    }

    /// <summary>Gets a <c>$ref</c> to a collection, which an earlier member may have read as another type.</summary>
    protected virtual void VisitSharedCollection(StoredValue reference, Type declared)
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

    /// <summary>Gets an object that was visited by its members, but whose values may go to a constructor instead.</summary>
    protected virtual void VisitIfConstructed(StoredValue stored, JsonObjectContract owner, Place place)
    {
    }

    /// <summary>Gets a value that names no class, with each object that its getter might show.</summary>
    protected virtual void VisitIfShown(StoredValue stored, Place place, IEnumerable<object> candidates)
    {
    }

    /// <summary>Pairs each nested object or list with its member. The stored names come from the member's type, not
    /// from a parameter's.</summary>
    protected static IEnumerable<(StoredValue, JsonProperty?)> NestedParts(
        StoredValue stored, JsonObjectContract owner, Dictionary<JsonProperty, StoredMember> members) =>
        stored.Parts.Where(part => !part.IsOneToken).Select(part => (part,
            members.LastOrDefault(one => one.Value.Value == part).Key
            ?? owner.Properties.GetClosestMatchProperty(part.Name!)
            ?? owner.CreatorParameters.GetClosestMatchProperty(part.Name!)));

    /// <summary>The value's <c>$type</c>, if Json.NET heeds it.</summary>
    /// <param name="handling">What attributes say; null leaves it to the settings.</param>
    protected string? TypeNameOf(StoredValue value, TypeNameHandling? handling) =>
        value["$type"] is { } name && (handling ?? Codecs.Json.Settings.TypeNameHandling) != TypeNameHandling.None
        && Codecs.Json.Settings.MetadataPropertyHandling switch
        {
            MetadataPropertyHandling.Default => value.Parts.Find(part => part.Name != "$id") == name,
            var other => other == MetadataPropertyHandling.ReadAhead,
        } ? name.Text : null;

    protected JsonContract? ContractOf(Type? type) => Codecs.Classes.ContractOf(type ?? typeof(object));

    protected void Visit(StoredValue value, JsonContract? declared, Place place)
    {
        LargeStack.EnsureRoom();
        if (declared is null or JsonLinqContract) return;
        if (value.IsOneToken)
        {
            VisitToken(value, declared.UnderlyingType);
            return;
        }
        if (declared is JsonArrayContract or JsonDictionaryContract
            && value.Parts is [{ Name: "$ref", Kind: JsonTokenType.String } reference]
            && Codecs.Json.Settings.MetadataPropertyHandling != MetadataPropertyHandling.Ignore)
            VisitSharedCollection(reference, declared.UnderlyingType);
        string? type = TypeNameOf(value, place.Types);
        JsonContract? contract = type is not null ? Codecs.Classes.ContractOf(type)
            : place.Existing is { } existing ? ContractOf(existing.GetType()) : declared;
        if (declared is JsonArrayContract)
            VisitList(value, type is null ? null : contract?.UnderlyingType, declared.UnderlyingType);
        if (contract?.UnderlyingType.IsAssignableTo(declared.UnderlyingType) == false
            && StoredClasses.MayBecome(contract.UnderlyingType, declared.UnderlyingType))
            VisitChangedType(value["$type"]!, (contract = declared).UnderlyingType);
        bool outer = HasErrorHandler;
        HasErrorHandler |= contract is { OnErrorCallbacks.Count: > 0 };
        if (contract is JsonObjectContract owner && value.Kind == JsonTokenType.StartObject) VisitMembers(value, owner, place);
        else if (contract is JsonContainerContract { ItemConverter: null } items)
            VisitItems(value, items, items.ItemTypeNameHandling ?? place.ItemTypes);
        HasErrorHandler = outer;
        if (place.IsUndecided && (type is null ? declared : contract) is JsonObjectContract made && TakesArguments(made))
            VisitIfConstructed(value, made, new Place(place.Types, place.ItemTypes));
    }

    private static bool TakesArguments(JsonObjectContract owner) => StateContracts.UsesParameters(owner) && owner.CreatorParameters.Count > 0;

    private void VisitItems(StoredValue value, JsonContract contract, TypeNameHandling? types)
    {
        var list = contract as JsonArrayContract;
        foreach (StoredValue part in value.Parts)
        {
            if (part.Kind == JsonTokenType.StartArray
                && (part.Name is "$values" or "$pairs" || list is { IsMultidimensionalArray: true }))
                Visit(part, contract, new Place(ItemTypes: types));
            // The items of $pairs name their own classes.
            else if (part.Name is null) Visit(part, ContractOf(list?.CollectionItemType), new Place(types));
            // The dictionary's class and id are none of its values.
            else if (contract is JsonDictionaryContract pairs && part is not { Name: "$type" or "$id" or "$ref", IsOneToken: true })
            {
                VisitKey(part, pairs.DictionaryKeyType);
                Visit(part, ContractOf(pairs.DictionaryValueType), new Place(types));
            }
        }
    }

    private void VisitMembers(StoredValue value, JsonObjectContract owner, Place place)
    {
        if (owner.CreatedType == typeof(object) || value["$ref"] is not null) return;
        object? existing = owner.UnderlyingType.IsInstanceOfType(place.Existing) ? place.Existing : null;
        bool isConstructed = existing is null && !place.IsUndecided && TakesArguments(owner);
        foreach ((StoredValue part, JsonProperty? taker) in VisitObject(value, owner, isConstructed))
        {
            if (taker is not { Ignored: false, Converter: null, ItemConverter: null } || owner.ItemConverter is not null) continue;
            var inner = new Place(taker.TypeNameHandling ?? owner.ItemTypeNameHandling ?? place.ItemTypes, taker.ItemTypeNameHandling);
            bool isReplaced = isConstructed || part.IsOneToken
                || (taker.ObjectCreationHandling ?? Codecs.Json.Settings.ObjectCreationHandling) == ObjectCreationHandling.Replace;
            if (!isReplaced && taker.ValueProvider is StateMember { MayFill: true } member)
                VisitFillable(part, member, existing, inner with { IsUndecided = true });
            else Visit(part, ContractOf(taker.PropertyType), inner);
        }
    }

    /// <param name="holder">Null stands for a new instance.</param>
    private void VisitFillable(StoredValue value, StateMember member, object? holder, Place place)
    {
        if (ContractOf(member.Type) is not { } declared) return;
        Visit(value, declared, place with { Existing = member.PeekFilled(holder) });
        if (TypeNameOf(value, place.Types) is null && value["$ref"] is null) VisitIfShown(value, place, member.PeekShown(holder));
    }

    /// <summary>What decides how Json.NET reads a value, besides its declared type.</summary>
    /// <param name="Types">What attributes say about the value's <c>$type</c>.</param>
    /// <param name="ItemTypes">The same for its parts.</param>
    /// <param name="Existing">The object that it is expected to fill. That gives the class if the value names none.</param>
    /// <param name="IsUndecided">Whether only the read will show if it fills an object, constructs one, or skips the value.</param>
    protected readonly record struct Place(
        TypeNameHandling? Types = null, TypeNameHandling? ItemTypes = null, object? Existing = null, bool IsUndecided = false);
}
