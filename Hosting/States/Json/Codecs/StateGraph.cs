using System.Globalization;
using Newtonsoft.Json.Serialization;
using JsonTokenType = System.Text.Json.JsonTokenType;

namespace Orleans.Raft.States;

/// <summary>Makes the nodes of one state's JSON, and finds out what this build's classes make of each.</summary>
/// <param name="exact">The entries of <c>$exact</c>, by the offsets of their values.</param>
/// <param name="liveOf">Gets a value's <c>$id</c> and offset, and returns its object if that is known.</param>
internal sealed class StateGraph(StateCodecs codecs, ReadOnlyMemory<byte> json, NameMatcher names,
    ILookup<int, ExactValue> exact, Func<int, int, object?> liveOf)
{
    private readonly Dictionary<int, StoredValue> _byId = [];
    private readonly Dictionary<int, StateNode> _byOffset = [];
    private readonly Dictionary<StateNode, StoredValue> _undescribed = [];

    /// <summary>False for JSON that this build has just written.</summary>
    public bool MayHaveUnknown { get; init; }

    /// <summary>Is added to each <c>$id</c>, for a value that becomes a part of another state.</summary>
    public int IdOffset { get; init; }

    public int LastId => IdOffset + _byId.Keys.DefaultIfEmpty().Max();

    public IEnumerable<StateNode> Nodes => _byOffset.Values;

    /// <exception cref="System.Text.Json.JsonException">The text is not standard JSON.</exception>
    public StateNode Parse(object state, Type declared)
    {
        StoredValue whole = StoredValue.ParseWithSymbols(json);
        if (whole["$type"]?.Text == "$binary" && whole["$json"] is { } wrapped) whole = wrapped;
        FindIds(whole);
        StateNode root = NodeOf(whole);
        if (state is not ValueType) root.Live = state;
        Describe(root, declared);
        return root;
    }

    private static int NumberOf(StoredValue? member, string name) =>
        member?.Name == name && int.TryParse(member.Text, CultureInfo.InvariantCulture, out int id) && id > 0 ? id : 0;

    /// <summary>False for a getter whose value no read takes.</summary>
    private static bool IsRead(JsonProperty member, JsonObjectContract owner) =>
        member.ValueProvider is not StateMember { CanAssign: false, MayFill: false }
        || StateContracts.ParameterOf(owner, member) >= 0;

    private void FindIds(StoredValue value)
    {
        LargeStack.EnsureRoom();
        if (NumberOf(value.Parts.FirstOrDefault(), "$id") is > 0 and int id) _byId.TryAdd(id, value);
        foreach (StoredValue part in value.Parts.Where(part => !part.IsOneToken)) FindIds(part);
    }

    private StateNode NodeOf(StoredValue value)
    {
        LargeStack.EnsureRoom();
        if (value.Parts is [var only] && _byId.TryGetValue(NumberOf(only, "$ref"), out StoredValue? target))
            value = target;
        if (_byOffset.TryGetValue(value.Start, out StateNode? known)) return known;

        int id = NumberOf(value.Parts.FirstOrDefault(), "$id");
        if (_byId.GetValueOrDefault(id) != value) id = 0;
        StateNode node = _byOffset[value.Start] = new()
        {
            Token = value.IsOneToken ? json[value.Start..value.End].ToArray() : null,
            IsArray = value.Kind == JsonTokenType.StartArray,
            Id = id == 0 ? 0 : IdOffset + id,
            Live = liveOf(id, value.Start) is { } live and not ValueType ? live : null,
        };
        foreach (ExactValue entry in exact[value.Start])
        {
            if (entry.Kind != ExactKind.Same) node.Exact = entry;
            else if (_byOffset.TryGetValue(entry.SameAs, out StateNode? first) && first != node)
                (node.SameAs, first.IsShared) = (first, true);
        }
        if (value.IsOneToken) return node;
        _undescribed[node] = value;
        foreach (StoredValue part in value.Parts.Skip(id > 0 ? 1 : 0)) node.Parts.Add(new(part.Name, NodeOf(part)));
        return node;
    }

    private void Describe(StateNode node, Type? declared)
    {
        LargeStack.EnsureRoom();
        if (!_undescribed.Remove(node, out StoredValue? value)) return;
        switch (ContractOf(node, value, declared ?? typeof(object)))
        {
            case JsonObjectContract { CreatedType: { IsAbstract: false } type } owner
                when type != typeof(object) && !node.IsArray:
                DescribeMembers(node, value, owner);
                break;
            case JsonArrayContract { ItemConverter: null } list:
                AddItems(node, node.IsArray ? value : value["$values"], list.CollectionItemType);
                break;
            case JsonDictionaryContract { ItemConverter: null } pairs when !node.IsArray:
                DescribePairs(node, value, pairs);
                break;
        }
        node.HoldsUnknown = node.HasOwnUnknown || node.HasUnknownBelow;
    }

    /// <returns>Null if a converter or Orleans' binary format decides what is stored.</returns>
    private JsonContract? ContractOf(StateNode node, StoredValue value, Type declared)
    {
        string? name = value["$type"]?.Text;
        if (name == "$binary" || codecs.Classes.ContractOf(declared) is not { } usual) return null;
        if (node.Live is { } live) return codecs.Classes.ContractOf(live.GetType());
        return name is not null && codecs.Classes.ContractOf(name) is { } named
            && named.UnderlyingType.IsAssignableTo(declared) ? named : usual;
    }

    private void DescribeMembers(StateNode node, StoredValue value, JsonObjectContract owner)
    {
        (node.Class, node.Derived) = (owner.CreatedType, UnstoredMembers.DerivedOf(owner));
        node.FirstMember = owner.Properties.FirstOrDefault(one => !one.Ignored && IsRead(one, owner))?.PropertyName;
        List<StoredMember> unknown = [];
        foreach ((JsonProperty member, StoredMember found) in names.Match(value, owner, unknown))
        {
            if (found.Value is null || !IsRead(member, owner)) continue;
            StateNode inner = node.Places[member.PropertyName!] = NodeOf(found.Value);
            if ((member.Converter ?? member.ItemConverter ?? owner.ItemConverter) is null)
                Describe(inner, member.PropertyType);
        }
        if (!MayHaveUnknown) return;

        foreach (StoredValue part in unknown.SelectMany(one => new[] { one.Value, one.Exact }).OfType<StoredValue>())
        {
            int position = value.Parts.IndexOf(part) - (node.Id > 0 ? 1 : 0);
            node.Parts[position] = node.Parts[position] with { IsUnknown = true };
        }
        node.UnknownDefaults = [.. unknown.Where(one => one.IsListed).Select(one => (one.Name, one.IsZero == true))];
    }

    private void DescribePairs(StateNode node, StoredValue value, JsonDictionaryContract pairs)
    {
        (Type key, Type item) =
            (pairs.DictionaryKeyType ?? typeof(object), pairs.DictionaryValueType ?? typeof(object));
        if (value["$pairs"] is { Kind: JsonTokenType.StartArray } listed)
        {
            // Keys and values take turns.
            foreach (StoredValue[] pair in listed.Parts.Chunk(2).Where(pair => pair.Length == 2))
            {
                node.Items.Add(NodeOf(pair[0]));
                Describe(node.Items[^1], key);
                Describe(node.Places[StateNode.ContentOf(node.Items[^1])] = NodeOf(pair[1]), item);
            }
            return;
        }
        foreach (StoredValue part in value.Parts.Where(one => one is not { Name: "$id" or "$type", IsOneToken: true }))
            Describe(node.Places[names.PresentKeyOf(key, part.Name!)] = NodeOf(part), item);
    }

    private void AddItems(StateNode list, StoredValue? items, Type? declared)
    {
        foreach (StoredValue item in items?.Parts ?? [])
        {
            StateNode node = NodeOf(item);
            list.Items.Add(node);
            // A bare array in a list of objects is a row of an array with several dimensions.
            bool isRow = node.IsArray && declared?.IsAssignableTo(typeof(System.Collections.IEnumerable)) != true;
            Describe(node, isRow ? (declared ?? typeof(object)).MakeArrayType() : declared);
        }
    }
}
