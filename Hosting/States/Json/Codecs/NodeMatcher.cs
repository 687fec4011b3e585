namespace Orleans.Raft.States;

/// <summary>Finds the stored object that each object of a state continues, while the state is written.</summary>
/// <remarks>
/// An object continues the one that it was read from. A struct, a record or an immutable object is changed by copying
/// it, so it also continues the object whose place it has taken, or one with its first member that has left another
/// place. Any other new object continues none.
/// </remarks>
/// <param name="written">The nodes of the state that is written, by their objects.</param>
/// <param name="rememberedOf">Returns the node that an object was last read from or written as.</param>
/// <param name="isDetached">Whether the state's objects are copies of the stored ones, so that only places count.
/// </param>
internal sealed class NodeMatcher(IReadOnlyDictionary<object, StateNode> written,
    Func<object, StateNode?> rememberedOf, OmittedStructs omitted, bool isDetached)
{
    /// <summary>The key of an object is its identity, whatever its class takes for equal.</summary>
    private static readonly EqualityComparer<object?> s_keys = EqualityComparer<object?>.Create(
        (one, other) => one is string ? one.Equals(other) : one == other,
        key => key is string ? key.GetHashCode() : ReferenceEqualityComparer.Instance.GetHashCode(key));

    private readonly HashSet<StateNode> _visited = [];

    /// <summary>The values of getters, each with the stored node that had its place.</summary>
    private readonly Queue<(StateNode Node, StateNode? Placed)> _shown = [];

    /// <summary>The stored node of each copy that has moved to another place.</summary>
    private Dictionary<StateNode, StateNode> _moved = [];

    /// <summary>Each written node that continues a stored one. The nodes that only getters show come last.</summary>
    public List<NodeMatch> Matches { get; } = [];

    /// <summary>Also sets <see cref="StateNode.HoldsUnknown"/> of the written nodes.</summary>
    /// <param name="placed">The stored node that it continues by its place; null if there is none.</param>
    public void MatchRoot(StateNode root, StateNode? placed)
    {
        MatchAll(root, placed);
        _moved = FindMoved();
        if (_moved.Count > 0) MatchAll(root, placed);
    }

    /// <summary>Getters come last, because another build's getter may have shown another object.</summary>
    private void MatchAll(StateNode root, StateNode? placed)
    {
        _visited.Clear();
        Matches.Clear();
        Match(root, placed, isShown: false);
        while (_shown.TryDequeue(out (StateNode Node, StateNode? Placed) next))
            Match(next.Node, next.Placed, isShown: true);
        while (_visited.Where(node => !node.HoldsUnknown && node.HasUnknownBelow).ToArray() is [_, ..] outer)
            foreach (StateNode node in outer) node.HoldsUnknown = true;
    }

    private void Match(StateNode node, StateNode? placed, bool isShown)
    {
        LargeStack.EnsureRoom();
        if (node.Token is not null || !_visited.Add(node)) return;
        StateNode? stored = (node.Live is null ? null : rememberedOf(node.Live))
            ?? placed ?? _moved.GetValueOrDefault(node);
        if (stored is not null)
        {
            Matches.Add(new(node, stored, isShown));
            omitted.AddTo(node, stored);
        }

        foreach ((string place, StateNode inner) in node.Places)
        {
            StateNode? old = stored?.Places.GetValueOrDefault(place);
            if (old is not null && !Continues(inner, old)) old = null;
            if (node.Derived?.Contains(place) == true) _shown.Enqueue((inner, old));
            else Match(inner, old, isShown);
        }
        StateNode?[] items = PairItems(node.Items, stored?.Items ?? []);
        for (int i = 0; i < items.Length; i++) Match(node.Items[i], items[i], isShown);
        node.HoldsUnknown = stored?.HasOwnUnknown == true || node.HasUnknownBelow;
    }

    /// <summary>Pairs the objects that are left on both sides, where a class and a first member name only one of each.
    /// </summary>
    private Dictionary<StateNode, StateNode> FindMoved()
    {
        HashSet<StateNode> left = [.. Matches.Select(match => match.Stored)];
        for (var open = new Stack<StateNode>(left); open.TryPop(out StateNode? outer);)
        {
            foreach (StateNode inner in outer.Places.Values.Concat(outer.Items))
                if (inner.Token is null && left.Add(inner)) open.Push(inner);
        }
        left.ExceptWith(Matches.Select(match => match.Stored));
        if (!left.Any(old => old.HoldsUnknown)) return [];
        return UniqueOf(_visited.Except(Matches.Select(match => match.Written)))
            .Join(UniqueOf(left), KeyOf, KeyOf, (node, old) => (Written: node, Stored: old))
            .Where(pair => Continues(pair.Written, pair.Stored)).ToDictionary();

        static (Type?, string) KeyOf(StateNode node) => (node.Class, FirstValueOf(node));

        static IEnumerable<StateNode> UniqueOf(IEnumerable<StateNode> nodes) => nodes
            .Where(node => node.Class is not null).GroupBy(KeyOf).Where(same => same.Count() == 1)
            .Select(same => same.First());
    }

    private static bool IsChangedByCopy(Type type) =>
        type.GetMethod("<Clone>$") is not null || Array.TrueForAll(MemberIds.FieldsOf(type), field => field.IsInitOnly);

    private static string FirstValueOf(StateNode node) =>
        StateNode.ContentOf(node.FirstMember is null ? null : node.Places.GetValueOrDefault(node.FirstMember));

    /// <summary>A copy with a change keeps some value. An object that differs in all members is another one.</summary>
    private static bool LooksCopied(StateNode node, StateNode old) =>
        node.Places.Keys.Union(old.Places.Keys).Count() < 2 || node.Places.Any(place =>
            StateNode.ContentOf(old.Places.GetValueOrDefault(place.Key)) == StateNode.ContentOf(place.Value));

    /// <summary>Whether only its place and its values can tell what has become of the object.</summary>
    private bool LacksIdentity(StateNode old) => old.Live is null || isDetached;

    private bool Continues(StateNode node, StateNode old)
    {
        if (old.Token is not null || node.Class != old.Class) return false;
        if (node.Live is not null && node.Live == old.Live) return true;
        if (old.Live is not null && written.ContainsKey(old.Live)) return false;
        return old.Class is null || LacksIdentity(old) || (IsChangedByCopy(old.Class) && LooksCopied(node, old));
    }

    /// <summary>Pairs the items that are the same object, then the equal ones, and then those whose first members are
    /// equal. Of the rest, a struct or a list continues the one at its position.</summary>
    private StateNode?[] PairItems(List<StateNode> items, List<StateNode> stored)
    {
        var paired = new StateNode?[items.Count];
        HashSet<StateNode> free = [.. stored.Where(old => old.Token is null)];
        PairBy(node => node.Live);
        PairBy(node => StateNode.ContentOf(node));
        PairBy(node => node.Class is null ? null : FirstValueOf(node));
        if (items.Count != stored.Count) return paired;

        for (int i = 0; i < items.Count; i++)
            if (IsOpen(i) && stored[i].Class?.IsValueType != false && free.Contains(stored[i])) TryPair(i, stored[i]);
        return paired;

        bool IsOpen(int i) => paired[i] is null && items[i].Token is null;

        void PairBy(Func<StateNode, object?> keyOf)
        {
            if (free.Count == 0) return;
            ILookup<object?, StateNode> candidates = stored.Where(free.Contains).ToLookup(keyOf, s_keys);
            foreach (IGrouping<object?, int> same in Enumerable.Range(0, items.Count).Where(IsOpen)
                .ToLookup(i => keyOf(items[i]), s_keys).Where(same => same.Key is not null))
                PairAlike([.. same], [.. candidates[same.Key]]);
        }

        void PairAlike(int[] positions, StateNode[] olds)
        {
            // Items may have become alike, because this build reads a null as zero, for example. Then their order
            // does not tell them apart, but their positions do.
            if (positions.Length != olds.Length && items.Count == stored.Count)
            {
                HashSet<StateNode> alike = [.. olds];
                foreach (int i in positions.Where(i => alike.Contains(stored[i]))) TryPair(i, stored[i]);
            }
            var open = new Queue<StateNode>(olds.Where(free.Contains));
            foreach (int i in positions.Where(IsOpen))
                if (open.TryPeek(out StateNode? old) && TryPair(i, old)) open.Dequeue();
        }

        bool TryPair(int i, StateNode old)
        {
            if (!Continues(items[i], old)) return false;
            free.Remove(paired[i] = old);
            return true;
        }
    }
}

/// <param name="IsShown">Whether only getters have the written node, so that a read usually skips it.</param>
internal readonly record struct NodeMatch(StateNode Written, StateNode Stored, bool IsShown);
