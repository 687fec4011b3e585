using System.Text;

namespace Orleans.Raft.States;

/// <summary>A value in a state's JSON. A <c>$ref</c> is the node that it refers to, so the nodes form a graph.
/// </summary>
/// <remarks>Invariant: a node does not change once <see cref="UnknownMembers"/> has it.</remarks>
internal sealed class StateNode
{
    /// <summary>The JSON of a value that is one token; null for an object or an array.</summary>
    public byte[]? Token { get; init; }

    public bool IsArray { get; init; }

    /// <summary>The object's <c>$id</c>, or zero. It is not among the <see cref="Parts"/>.</summary>
    public int Id { get; set; }

    /// <summary>The object that was read from the value, or written as it. Null if that is not known.</summary>
    public object? Live { get; set; }

    /// <summary>The object, or a copy of the struct, that had the value's place at that read or write. Null if that is
    /// not known. Unlike <see cref="Live"/>, it may be shared with other states.</summary>
    public object? Instance { get; set; }

    /// <summary>Tells the object from all others; null for a struct, and if the object is not known.</summary>
    public object? Identity => Live ?? (Instance is ValueType ? null : Instance);

    public ExactValue? Exact { get; set; }

    /// <summary>The earlier list that is the same object as this one.</summary>
    public StateNode? SameAs { get; set; }

    /// <summary>Whether the value is a list that occurs in several places.</summary>
    public bool IsShared { get; set; }

    public List<NodePart> Parts => field ??= [];

    /// <summary>Null unless this build reads the value as an object with members.</summary>
    public Type? Class { get; set; }

    /// <summary>The name of the first member of <see cref="Class"/>, which usually identifies an item of a list.
    /// </summary>
    public string? FirstMember { get; set; }

    /// <summary>The members that this build stores, by their present names, or the values of a dictionary.</summary>
    public Dictionary<string, StateNode> Places => field ??= [];

    /// <summary>The members that only show other ones. Another build may compute them in another way.</summary>
    public IReadOnlySet<string>? Derived { get; set; }

    /// <summary>The items, if this build reads the value as a list.</summary>
    public List<StateNode> Items => field ??= [];

    /// <summary>The unknown members that <c>$defaults</c> names.</summary>
    public (string Name, bool IsZero)[] UnknownDefaults { get; set; } = [];

    /// <summary>Whether the value, or one of its places or items, has an unknown member.</summary>
    public bool HoldsUnknown { get; set; }

    public bool HasOwnUnknown =>
        UnknownDefaults is not [] || Exact?.HasUnknown == true || Parts.Exists(part => part.IsUnknown);

    public bool HasUnknownBelow => Places.Values.Concat(Items).Any(inner => inner.HoldsUnknown);

    /// <summary>The names of the members that this build lacks.</summary>
    public IEnumerable<string> UnknownNames => Parts.Where(part => part.IsUnknown).Select(part => part.Member!)
        .Union(UnknownDefaults.Select(member => member.Name));

    /// <summary>The places and items, without the values that only show others.</summary>
    public IEnumerable<StateNode> Children =>
        Places.Where(place => Derived?.Contains(place.Key) != true).Select(place => place.Value).Concat(Items);

    /// <summary>What a replacement of this object gets: only the given unknown members.</summary>
    /// <param name="keepsCopy">Whether the object's binary copy stays too.</param>
    public StateNode WithOnly(string[] unknown, bool keepsCopy)
    {
        var kept = new StateNode
        {
            Class = Class,
            Exact = keepsCopy ? Exact : null,
            UnknownDefaults = Array.FindAll(UnknownDefaults, member => unknown.Contains(member.Name)),
        };
        kept.Parts.AddRange(Parts.Where(part => part.IsUnknown && unknown.Contains(part.Member)));
        return kept;
    }

    /// <summary>Describes the values that this build knows, in the same way whichever build has stored them.</summary>
    /// <param name="levels">How deep it looks, because objects may form a cycle.</param>
    public static string ContentOf(StateNode? node, int levels = 3) => node switch
    {
        null => "",
        { Token: { } token } => Encoding.UTF8.GetString(token),
        _ when levels == 0 => "{}",
        _ => string.Concat(node.Places.Where(place => node.Derived?.Contains(place.Key) != true)
            .OrderBy(place => place.Key, StringComparer.Ordinal)
            .Select(place => $"{place.Key}:{ContentOf(place.Value, levels - 1)},")
            .Concat(node.Items.Select(item => $"{ContentOf(item, levels - 1)},")).Prepend("{").Append("}")),
    };
}

/// <param name="Name">Null for an item of an array.</param>
/// <param name="IsUnknown">Whether it is a member that this build's class lacks.</param>
internal readonly record struct NodePart(string? Name, StateNode Value, bool IsUnknown = false)
{
    /// <summary>The name of the member that the part belongs to.</summary>
    public string? Member => Name?.StartsWith(MemberCodec.ExactPrefix, StringComparison.Ordinal) == true
        ? Name[MemberCodec.ExactPrefix.Length..]
        : Name;
}
