using System.Text.Json;

namespace Orleans.Raft.States;

/// <summary>Adds the unknown members of stored objects to the objects that continue them, and writes the result.
/// </summary>
/// <param name="written">The nodes of the state that is written, by their objects.</param>
/// <param name="lastId">The highest <c>$id</c> in that state.</param>
/// <param name="valueOf">Returns the object or struct that a node was written from; null if that is not known.</param>
internal sealed class NodeMerger(
    StateCodecs codecs, IReadOnlyDictionary<object, StateNode> written, int lastId, Func<StateNode, object?> valueOf)
{
    private readonly Dictionary<StateNode, StateNode> _copies = [];
    private readonly Dictionary<StateNode, int> _offsets = [];
    private readonly List<ExactValue> _exact = [];
    private readonly JsonOutput _output = new();
    private int _lastId = lastId;

    /// <summary>Whether a value that needs no binary copy in this build has got its stored one.</summary>
    public bool HasAddedCopy { get; private set; }

    /// <exception cref="ArgumentException">A binary copy would hide unknown members.</exception>
    public (byte[] Json, ExactValue[] Exact) Merge(StateNode root, List<NodeMatch> matches, bool isDetached)
    {
        foreach ((StateNode node, StateNode stored, _) in matches.Where(match => !match.IsShown))
        {
            // Where identities are not known, a shared object is taken to be the one that has its place now.
            bool mayBeShared = stored.IsShared || (stored.Id > 0 && stored.Class?.IsValueType != true);
            if (mayBeShared && (isDetached || stored.Live is null)) _copies.TryAdd(stored, node);
        }
        foreach ((StateNode node, StateNode stored, bool isShown) in matches.Where(match => match.Written.HoldsUnknown))
        {
            // A getter gets copies of its own, so that no stored member refers to a value that a read skips.
            if (isShown) _copies.Clear();
            if (node.Exact is { Kind: ExactKind.Value } copy) node.Exact = StoredCopyOf(node, copy.Data, stored);
            else if (stored.Exact is { Kind: ExactKind.Value })
            {
                // The unknown members may be the reason for the copy, so their JSON may not tell all.
                node.Exact = StoredCopyOf(node, valueOf(node) is { } value ? codecs.ExactCopyOf(value) : null, stored);
                HasAddedCopy = true;
            }
            AddUnknown(node, stored);
        }
        Write(root);
        return (_output.Written.ToArray(), [.. _exact]);
    }

    public static ArgumentException RefuseBinary(Type? type) =>
        Refuse(type, "a changed value of it needs Orleans' binary format");

    public static ArgumentException Refuse(Type? type, string reason) => new(
        $"The stored {type} has members that this build lacks. They cannot be kept, because {reason}, so nothing was "
        + "written. Deploy a build that has those members, or name them in [RemovedMembers] to drop them.");

    /// <summary>A read prefers a binary copy to its JSON, and only the stored copy has the unknown members.</summary>
    /// <param name="copy">The value as it is now; null if the binary format cannot keep it.</param>
    private ExactValue StoredCopyOf(StateNode node, byte[]? copy, StateNode stored) =>
        copy is not null && stored.Exact is { Kind: ExactKind.Value } old
        && codecs.Binary.TryWrite(ApplicationCode.ResultOf(() => codecs.Binary.Read(old.Data))) is { } known
        && known.AsSpan().SequenceEqual(codecs.Binary.TryWrite(codecs.Binary.Read(copy)))
            ? old
            : throw RefuseBinary(node.Class ?? node.Live?.GetType());

    private void AddUnknown(StateNode node, StateNode stored)
    {
        if (!stored.HasOwnUnknown) return;
        int list = node.Parts.FindIndex(part => part.Name == "$defaults");
        string[] listed = list < 0 ? [DefaultsMember.Nulls]
            : JsonElement.Parse(node.Parts[list].Value.Token!).GetString()!.Split(',');
        // An object of a subclass may have been stored without the name of its class.
        HashSet<string?> own = [.. node.Parts.Select(part => part.Name), .. listed];
        node.UnknownDefaults = Array.FindAll(stored.UnknownDefaults, one => !own.Contains(one.Name));
        NodePart[] unknown = [.. stored.Parts.Where(part => part.IsUnknown && !own.Contains(part.Name))
            .Select(part => part with { Value = CopyOf(part.Value) })];
        if (list >= 0) node.Parts.RemoveAt(list);
        node.Parts.AddRange(unknown);
        if (list < 0 && node.UnknownDefaults is []) return;

        ILookup<bool, string> byIsZero = node.UnknownDefaults.ToLookup(one => one.IsZero, one => one.Name);
        string names = string.Join(',', [.. byIsZero[true], .. listed, .. byIsZero[false]]);
        node.Parts.Add(new("$defaults", new StateNode { Token = JsonOutput.Quote(names) }));
    }

    /// <summary>Copies an unknown value. Where it shares an object with the known members, it gets that object as it is
    /// now.</summary>
    private StateNode CopyOf(StateNode stored)
    {
        LargeStack.EnsureRoom();
        if (stored.Live is { } live && written.TryGetValue(live, out StateNode? present))
        {
            if (present is { Id: 0, Class: not null }) present.Id = ++_lastId;
            return Share(present);
        }
        if (_copies.TryGetValue(stored, out StateNode? known)) return Share(known);

        StateNode copy = _copies[stored] = new()
        {
            Token = stored.Token,
            IsArray = stored.IsArray,
            Id = stored.Id == 0 ? 0 : ++_lastId,
            Live = stored.Live,
            Exact = stored.Exact,
        };
        if (stored.SameAs is { } first) copy.SameAs = Share(CopyOf(first));
        if (stored.Token is not null) return copy;
        foreach (NodePart part in stored.Parts) copy.Parts.Add(new(part.Name, CopyOf(part.Value)));
        return copy;

        static StateNode Share(StateNode node)
        {
            node.IsShared = node.Id == 0 && node.Token is null;
            return node;
        }
    }

    /// <summary>Writes an object in full where it first occurs. JSON has no references to lists, so each further
    /// occurrence of a list gets an entry in <c>$exact</c>.</summary>
    private void Write(StateNode node)
    {
        LargeStack.EnsureRoom();
        StateNode first = node.SameAs ?? node;
        bool isRepeated = (first.Id > 0 || first.IsShared) && !_offsets.TryAdd(first, _output.Length);
        if (!isRepeated) node = first;
        else if (first.Id > 0)
        {
            _output.Add("{\"$ref\":"u8);
            _output.AddQuoted(first.Id);
            _output.Add('}');
            return;
        }
        else _exact.Add(new(ExactKind.Same, [], _output.Length, _offsets[first]));

        if (!isRepeated && node.Exact is { } exact) _exact.Add(exact with { Offset = _output.Length });
        if (node.Token is { } token) _output.Add(token);
        else WriteParts(node);
    }

    private void WriteParts(StateNode node)
    {
        _output.Add(node.IsArray ? '[' : '{');
        if (node.Id > 0)
        {
            _output.Add("\"$id\":"u8);
            _output.AddQuoted(node.Id);
        }
        foreach ((int position, NodePart part) in node.Parts.Index())
        {
            if (position > 0 || node.Id > 0) _output.Add(',');
            if (part.Name is not null)
            {
                _output.Add(JsonOutput.Quote(part.Name));
                _output.Add(':');
            }
            Write(part.Value);
        }
        _output.Add(node.IsArray ? ']' : '}');
    }
}
