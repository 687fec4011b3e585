using Orleans.Metadata;

namespace Orleans.Raft.States;

/// <summary>Finds the stored object that each object of a state continues, while the state is written.</summary>
/// <remarks>
/// An object continues the one that it was read from, wherever it has moved. A struct has no identity, so it is the
/// same while it keeps its values and its holder. Anything else in the place of a stored object replaces that object,
/// and gets only what the <see cref="ReplacementRules"/> carry over.
/// </remarks>
/// <param name="rememberedOf">Returns the node that an object was last read from or written as.</param>
/// <param name="isDetached">Whether the state's objects are copies of the stored ones, and so have no identity either.
/// </param>
internal sealed class NodeMatcher(
    Func<object, StateNode?> rememberedOf, OmittedStructs omitted, ReplacementRules rules, bool isDetached)
{
    private readonly HashSet<StateNode> _visited = [];

    /// <summary>The stored nodes that a written one continues or replaces.</summary>
    private readonly HashSet<StateNode> _taken = [];

    /// <summary>The stored nodes with unknown members whose place still has an object with their key.</summary>
    private readonly HashSet<StateNode> _stayed = [];

    /// <summary>The objects that have no stored node, apart from those that only getters show.</summary>
    private readonly List<StateNode> _added = [];

    /// <summary>The values of getters, each with the stored node that had its place.</summary>
    private readonly Queue<(StateNode Node, StateNode? Placed)> _shown = [];

    private readonly Dictionary<object, StateNode> _storedByIdentity = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<object> _present = new(ReferenceEqualityComparer.Instance);

    /// <summary>The keys of the stored objects that have left the state, or may have.</summary>
    private HashSet<(Type?, string)> _goneKeys = [];

    /// <summary>The stored node of each new object that has taken neither its place nor its identity.</summary>
    private Dictionary<StateNode, StateNode> _moved = [];

    /// <summary>Each written node that continues a stored one. The nodes that only getters show come last.</summary>
    public List<NodeMatch> Matches { get; } = [];

    /// <summary>Also sets <see cref="StateNode.HoldsUnknown"/> of the written nodes.</summary>
    /// <param name="placed">The stored node that had its place; null if there is none.</param>
    /// <exception cref="ArgumentException">Nothing says what becomes of a replaced object's members.</exception>
    public void MatchRoot(StateNode root, StateNode? placed)
    {
        _present.UnionWith(Below([root], _ => true).Select(IdentityOf).OfType<object>());
        HashSet<StateNode> stored = placed is null ? [] : Below([placed], IsTracked);
        foreach (StateNode node in stored)
            if (IdentityOf(node) is { } identity) _storedByIdentity.TryAdd(identity, node);
        StateNode[] absent = [.. stored.Where(node => node.HasOwnUnknown && !IsPresent(node))];
        _goneKeys = [.. absent.Select(KeyOf)];

        MatchAll(root, placed);
        if (_added.Count > 0 && _stayed.Count > 0)
        {
            _goneKeys = [.. absent.Except(_stayed).Select(KeyOf)];
            MatchAll(root, placed);
        }

        _moved = FindMoved();
        if (_moved.Count > 0) MatchAll(root, placed);

        HashSet<Type?> addedClasses = [.. _added.Select(node => node.Class)];
        foreach (StateNode gone in FindGone().Where(node => addedClasses.Contains(node.Class)))
            rules.RequireNothingToKeep(gone);
    }

    /// <summary>The class and the first member, which usually identifies an item of a list.</summary>
    private static (Type?, string) KeyOf(StateNode node) => (node.Class,
        StateNode.ContentOf(node.FirstMember is null ? null : node.Places.GetValueOrDefault(node.FirstMember)));

    /// <summary>Orleans' record of a transactional state holds several versions of that state. They come and go, but
    /// each was read by itself.</summary>
    private static bool IsTracked(StateNode node) =>
        node.Class?.Assembly.IsDefined(typeof(FrameworkPartAttribute), inherit: false) != true;

    /// <summary>The given nodes, and the objects and collections in them.</summary>
    private static HashSet<StateNode> Below(IEnumerable<StateNode> nodes, Predicate<StateNode> opens)
    {
        HashSet<StateNode> found = [.. nodes];
        for (var open = new Stack<StateNode>(found); open.TryPop(out StateNode? outer);)
        {
            if (!opens(outer)) continue;
            foreach (StateNode inner in outer.Children)
                if (inner.Token is null && found.Add(inner)) open.Push(inner);
        }
        return found;
    }

    private static bool HaveSameValues(StateNode node, StateNode old)
    {
        bool isSameStruct = node.Instance is ValueType && StructValues.HaveSameFields(node.Instance, old.Instance);
        return isSameStruct || StateNode.ContentOf(node) == StateNode.ContentOf(old);
    }

    private object? IdentityOf(StateNode node) => isDetached ? null : node.Identity;

    private bool IsPresent(StateNode stored) => IdentityOf(stored) is { } identity && _present.Contains(identity);

    /// <summary>The stored node of the very object; null if it has none.</summary>
    private StateNode? FindSame(StateNode node)
    {
        if (node.Identity is not { } identity) return null;
        StateNode? stored = rememberedOf(identity) ?? _storedByIdentity.GetValueOrDefault(identity);
        return stored?.Class == node.Class ? stored : null;
    }

    /// <summary>Getters come last, because another build's getter may have shown another object.</summary>
    private void MatchAll(StateNode root, StateNode? placed)
    {
        _visited.Clear();
        _taken.Clear();
        _added.Clear();
        Matches.Clear();
        Match(root, placed, isShown: false, isInSame: true);
        while (_shown.TryDequeue(out (StateNode Node, StateNode? Placed) next))
            Match(next.Node, next.Placed, isShown: true, isInSame: true);
        while (_visited.Where(node => !node.HoldsUnknown && node.HasUnknownBelow).ToArray() is [_, ..] outer)
            foreach (StateNode node in outer) node.HoldsUnknown = true;
    }

    /// <param name="isInSame">Whether the object that holds the node is the one that held the placed node.</param>
    private void Match(StateNode node, StateNode? placed, bool isShown, bool isInSame)
    {
        LargeStack.EnsureRoom();
        if (node.Token is not null || !_visited.Add(node)) return;

        StateNode? same = FindSame(node);
        StateNode? stored = same ?? placed ?? _moved.GetValueOrDefault(node);
        bool isSame = same is not null || (isInSame && placed is not null && IsUnchanged(node, placed));
        StateNode? source = null;
        if (stored is not null)
        {
            if (isSame) source = stored;
            else if (!isShown && stored.Class is not null) source = rules.Carry(stored);
            if (!isShown) _taken.Add(stored);
            if (!isShown && stored == placed && stored.HasOwnUnknown && KeyOf(node) == KeyOf(stored))
                _stayed.Add(stored);

            omitted.AddTo(node, stored);
        }
        else if (!isShown && node.Class is not null)
        {
            _added.Add(node);
        }
        if (source is not null) Matches.Add(new(node, source, isShown));

        MatchParts(node, stored, isShown, isSame);
        node.HoldsUnknown = source?.HasOwnUnknown == true || node.HasUnknownBelow;
    }

    private void MatchParts(StateNode node, StateNode? stored, bool isShown, bool isSame)
    {
        foreach ((string place, StateNode inner) in node.Places)
        {
            StateNode? old = stored?.Places.GetValueOrDefault(place);
            if (old is not null && !TakesPlace(inner, old)) old = null;
            if (node.Derived?.Contains(place) == true) _shown.Enqueue((inner, old));
            else Match(inner, old, isShown, isSame);
        }
        StateNode?[] items = PairItems(node.Items, stored?.Items ?? []);
        for (int i = 0; i < items.Length; i++) Match(node.Items[i], items[i], isShown, isSame);
    }

    /// <summary>For two nodes in one place that are not known to be one object.</summary>
    private bool IsUnchanged(StateNode node, StateNode old)
    {
        if (old.Class is null) return true;
        bool areTwoObjects = IdentityOf(node) is not null && IdentityOf(old) is not null;
        return !areTwoObjects && HaveSameValues(node, old);
    }

    /// <summary>Whether a node continues or replaces the stored one in its place.</summary>
    private bool TakesPlace(StateNode node, StateNode old)
    {
        if (old.Token is not null || node.Class != old.Class) return false;
        if (old.Class is null) return true;
        // The stored object has moved, unless the node's object is not known and so may be that one.
        if (IsPresent(old)) return IdentityOf(node) is null;
        // The node may be the copy of an object from another place, as when two places are exchanged.
        return KeyOf(node) == KeyOf(old) || !_goneKeys.Contains(KeyOf(node)) || IsUnchanged(node, old);
    }

    /// <summary>The stored objects with unknown members that nothing continues or replaces.</summary>
    private IEnumerable<StateNode> FindGone() => FindLeft().Where(node => node.HasOwnUnknown);

    private IEnumerable<StateNode> FindLeft() =>
        Below(_taken, IsTracked).Where(node => node.Class is not null && !_taken.Contains(node) && !IsPresent(node));

    /// <summary>Pairs the objects that are left on both sides, where their values name only one of each.</summary>
    private Dictionary<StateNode, StateNode> FindMoved()
    {
        Dictionary<StateNode, StateNode> moved = [];
        HashSet<StateNode> left = [.. FindLeft()];
        if (!left.Any(old => old.HoldsUnknown)) return moved;

        PairBy(node => (node.Class, StateNode.ContentOf(node)));
        PairBy(KeyOf);
        return moved;

        void PairBy(Func<StateNode, (Type?, string)> keyOf)
        {
            ILookup<(Type?, string), StateNode> olds = left.ToLookup(keyOf);
            foreach (IGrouping<(Type?, string), StateNode> nodes in _added.Except(moved.Keys).ToLookup(keyOf))
            {
                if (nodes.ToArray() is not [var node] || olds[nodes.Key].ToArray() is not [var old]) continue;
                moved[node] = old;
                left.Remove(old);
            }
        }
    }

    /// <summary>Pairs the items without an identity: first by their positions, if their values are unchanged, and then
    /// by their values alone. Of the rest, a collection continues the one at its position.</summary>
    private StateNode?[] PairItems(List<StateNode> items, List<StateNode> stored)
    {
        var paired = new StateNode?[items.Count];
        HashSet<StateNode> free = [.. stored.Where(old => old.Token is null)];
        free.ExceptWith(items.Select(FindSame).OfType<StateNode>());
        if (free.Count == 0) return paired;

        bool hasSameLength = items.Count == stored.Count;
        foreach (int i in FindOpen())
            if (hasSameLength && HaveSameValues(items[i], stored[i])) TryPair(i, stored[i]);

        ILookup<string, StateNode> byContent = stored.Where(free.Contains).ToLookup(old => StateNode.ContentOf(old));
        foreach (IGrouping<string, int> alike in FindOpen().ToLookup(i => StateNode.ContentOf(items[i])))
            foreach ((int i, StateNode old) in alike.Zip(byContent[alike.Key])) TryPair(i, old);

        foreach (int i in FindOpen())
            if (hasSameLength && stored[i].Class is null) TryPair(i, stored[i]);
        return paired;

        int[] FindOpen() => [.. Enumerable.Range(0, items.Count)
            .Where(i => paired[i] is null && items[i].Token is null && FindSame(items[i]) is null)];

        void TryPair(int i, StateNode old)
        {
            if (items[i].Class == old.Class && IsUnchanged(items[i], old) && free.Remove(old)) paired[i] = old;
        }
    }
}

/// <param name="Stored">Has the unknown members that the written node gets.</param>
/// <param name="IsShown">Whether only getters have the written node, so that a read usually skips it.</param>
internal readonly record struct NodeMatch(StateNode Written, StateNode Stored, bool IsShown);
