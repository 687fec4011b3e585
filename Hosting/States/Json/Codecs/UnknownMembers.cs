using System.Runtime.CompilerServices;
using System.Text.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Keeps the stored members that this build's classes lack, from a state's read to its writes. Thread-safe.
/// </summary>
/// <remarks>
/// The members stay with the object that they were read with. The state's holder, such as a grain's <c>IGrainState</c>,
/// remembers the whole state, so that a write sees which objects were replaced. Invariant: only holders and objects
/// that a read has made are remembered. Any other object may be shared by the states of many grains.
/// </remarks>
internal sealed class UnknownMembers(StateCodecs codecs)
{
    /// <summary>As a holder, makes a write leave all unknown members out.</summary>
    public static readonly object LeftOut = new();

    private readonly ConditionalWeakTable<object, Origin> _origins = [];
    private volatile bool _isUsed;

    /// <summary>False until a read has met an unknown member. Reads and writes then look nothing up.</summary>
    public bool IsUsed => _isUsed;

    /// <summary>Knows the states whose read has dropped duplicates, which no write can keep.</summary>
    public StoredDuplicates Duplicates { get; } = new();

    public bool AreIn(object? state) => _isUsed && state is not null && _origins.TryGetValue(state, out _);

    /// <summary>Whether the last read has left members or duplicates out.</summary>
    /// <param name="owner">A state or its holder.</param>
    public bool HasLeftOut(object? owner) => AreIn(owner) || Duplicates.SetOf(owner) is not null;

    public void Forget(object? holder)
    {
        if (_isUsed && holder is not null) _origins.Remove(holder);
    }

    /// <summary>Reads a state, and remembers its unknown members.</summary>
    public object? Read(ReadOnlyMemory<byte> stored, Type declared, NameMatcher names, object? holder) =>
        LargeStack.IfNeeded(() =>
        {
            (StateReader reader, object? state) = KeptCollections.ReadUnshared(() =>
            {
                var whole = new StateReader(codecs, stored, names);
                return (whole, whole.Read(declared));
            });
            // A rehearsal reports the members that the build lacks.
            if (state is not null && reader.MayHaveUnknown && codecs.Names.Rehearsed is null)
                Remember(reader, state, declared, holder);
            else Forget(holder);
            Duplicates.Remember(state, holder, reader.ShortenedSet);
            return state;
        });

    /// <summary>Says that the holder's state has other objects than its read has made, though with their values.
    /// </summary>
    public void Detach(object holder)
    {
        if (_origins.TryGetValue(holder, out Origin? origin))
            _origins.AddOrUpdate(holder, origin with { IsDetached = true });
    }

    /// <summary>Adds the unknown members of a state's objects to its JSON.</summary>
    /// <param name="ids">The <c>$id</c> of each object; null if Json.NET has written the whole state.</param>
    /// <exception cref="ArgumentException">They cannot be kept.</exception>
    public WrittenState AddTo(WrittenState written, object? holder,
        Dictionary<object, int>? ids = null, Dictionary<object, WrittenList>? lists = null)
    {
        if (holder == LeftOut) return written;
        if (written.State is null) Forget(holder);
        Origin? origin = OriginOf(written.State) ?? OriginOf(holder);
        if (origin is null && ids?.Keys.Any(AreIn) != true) return written;
        return Merge(written, holder, origin, ids ?? [], lists ?? []);
    }

    private Origin? OriginOf(object? key) =>
        key is not null && _origins.TryGetValue(key, out Origin? origin) ? origin : null;

    private void Remember(StateReader reader, object state, Type declared, object? holder)
    {
        var graph = new StateGraph(codecs, reader.Stored, reader.Names,
            reader.Exact.ToLookup(entry => entry.Offset), reader.ObjectOf)
        {
            MayHaveUnknown = true,
        };
        try
        {
            StateNode root = graph.Parse(state, declared);
            if (root.HoldsUnknown)
            {
                _isUsed = true;
                new NodeInstances(codecs, isRead: true).Attach(root, state);
            }
            foreach (StateNode node in graph.Nodes.Where(node => node.HoldsUnknown)) Set(node.Live, node);
            Set(holder, root);
        }
        catch (JsonException failure)
        {
            codecs.Log.CannotRename(declared, failure.Message);
            Forget(holder);
        }
    }

    private WrittenState Merge(WrittenState written, object? holder, Origin? origin,
        Dictionary<object, int> ids, Dictionary<object, WrittenList> lists) => LargeStack.IfNeeded(() =>
    {
        var byId = ids.ToDictionary(one => one.Value, one => one.Key);
        ILookup<int, object> byOffset = lists.ToLookup(one => one.Value.Offset, one => one.Key);
        var graph = new StateGraph(codecs, written.Json, new(codecs, mayLoad: false),
            written.Exact.ToLookup(entry => entry.Offset),
            (id, offset) => byId.GetValueOrDefault(id) ?? byOffset[offset].FirstOrDefault());
        StateNode root = graph.Parse(written.State!, written.Declared);
        Dictionary<object, StateNode> nodes = new(ReferenceEqualityComparer.Instance);
        foreach (StateNode node in graph.Nodes.Where(node => node == root || node.Id > 0))
            Identify(node, ValueOf(node));
        foreach (StateNode node in graph.Nodes.Where(node => node.Live is not null).OrderBy(node => node.Id == 0))
            nodes.TryAdd(node.Live!, node);

        new NodeInstances(codecs, isRead: false).Attach(root, written.State);
        bool isDetached = origin?.IsDetached == true;
        var omitted = new OmittedStructs(codecs, graph.LastId);
        var matcher = new NodeMatcher(live => OriginOf(live)?.Node, omitted, codecs.Replacements, isDetached);
        matcher.MatchRoot(root, origin?.Node.Class == root.Class ? origin?.Node : null);
        RequireMatches(written.State!, matcher.Matches, nodes);
        WrittenState merged = written;
        if (root.HoldsUnknown)
        {
            var merger = new NodeMerger(codecs, nodes, omitted.LastId, ValueOf);
            // If Json.NET has written the whole state, it has not told which object got which id.
            (byte[] json, ExactValue[] exact) = merger.Merge(root, matcher.Matches, isDetached || !codecs.IsCompiled);
            // A binary copy may part its value from the objects that it shares with the rest of the state.
            bool isInDoubt = written.IsInDoubt || omitted.IsInDoubt || merger.HasAddedCopy;
            merged = written with { Json = json, Exact = exact, IsInDoubt = isInDoubt, HasUnknown = true };
        }
        foreach ((object live, StateNode node) in nodes.Where(one => AreIn(one.Key))) Set(live, node);
        Set(holder, root);
        return merged;

        object? ValueOf(StateNode node) => node == root ? written.State : node.Live ?? byId.GetValueOrDefault(node.Id);
    });

    /// <summary>Finds the remembered objects among the members that are written without an <c>$id</c>. Json.NET gives
    /// none to the value of a member that it does not set itself.</summary>
    private void Identify(StateNode node, object? value)
    {
        LargeStack.EnsureRoom();
        if (value is null || node.Class?.IsInstanceOfType(value) != true
            || codecs.Classes.ContractOf(node.Class) is not JsonObjectContract owner) return;
        foreach ((string name, StateNode inner) in node.Places)
        {
            if (inner is not { Id: 0, Live: null, Class: not null }) continue;
            var member = owner.Properties.GetProperty(name, StringComparison.Ordinal)?.ValueProvider as StateMember;
            object? part = ApplicationCode.ResultOf(() => member?.Get(value));
            if (AreIn(part)) inner.Live = part;
            Identify(inner, part);
        }
    }

    /// <summary>Checks the matches against the state's own fields: each object that has unknown members, and is still
    /// in the state, must have a written node that gets those members.</summary>
    /// <param name="nodes">Gets the objects that were matched only by their places.</param>
    private void RequireMatches(object state, List<NodeMatch> matches, Dictionary<object, StateNode> nodes)
    {
        ILookup<StateNode, StateNode> byStored =
            matches.Where(match => !match.IsShown).ToLookup(match => match.Stored, match => match.Written);
        HashSet<StateNode> matched = [.. byStored.SelectMany(written => written)];
        foreach (object live in new StoredComparison(codecs).FindObjects(state))
        {
            if (OriginOf(live)?.Node is not { HasOwnUnknown: true } stored
                || (nodes.TryGetValue(live, out StateNode? node) && matched.Contains(node))) continue;
            nodes[live] = byStored[stored].FirstOrDefault()
                ?? throw NodeMerger.Refuse(live.GetType(), "its place in the state cannot take them");
        }
    }

    private void Set(object? key, StateNode node)
    {
        if (key is not null && node.HoldsUnknown) _origins.AddOrUpdate(key, new(node));
        else Forget(key);
    }

    /// <param name="Node">What the object was last read from or written as.</param>
    private sealed record Origin(StateNode Node, bool IsDetached = false);
}
