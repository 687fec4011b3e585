using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Takes the leaders off slow nodes, and balances the others. While one node leads at least two groups more than another, it looks for a chain of leadership
/// transfers between them, possibly through other nodes. When no such chain is left, no arrangement is more even.
/// </summary>
internal sealed class LeaderBalance
{
    private readonly PlacementRound _round;
    private readonly List<ModelGroup> _groups;
    private int _left;

    public LeaderBalance(PlacementRound round, int most)
    {
        _round = round;
        _left = most;
        _groups =
        [
            .. round.Groups.Where(group => !group.IsMeta && !round.IsChanging(group)
                && group.Leader is { } leader && round.Node(leader).State == NodeState.Up),
        ];
    }

    public void Run()
    {
        RelieveSlowNodes();
        // Finish a chain even beyond the limit, because half a chain improves nothing.
        while (_left > 0 && FindWay() is { } way)
        {
            _left -= way.Count;
            // Start at the end, so that no node in the middle ever leads more groups than before.
            foreach ((ModelGroup group, RoundNode to) in Enumerable.Reverse(way))
            {
                RoundNode from = _round.Node(group.Leader!.Value);
                _round.Transfer(group, to, $"{from.Name} leads {from.Leaders} groups and {to.Name} {to.Leaders}");
                _groups.Remove(group);
            }
        }
    }

    private void RelieveSlowNodes()
    {
        foreach (ModelGroup group in _groups.FindAll(group => _round.IsSlow(_round.Node(group.Leader!.Value))))
        {
            if (_left <= 0 || _round.Successors(group).MinBy(node => (node.Leaders, node.Name)) is not { } to) continue;
            _round.Transfer(group, to, $"{group.Leader} is slow");
            _groups.Remove(group);
            _left--;
        }
    }

    private List<(ModelGroup Group, RoundNode To)>? FindWay()
    {
        Dictionary<NodeName, SortedDictionary<NodeName, ModelGroup>> steps = Steps();
        foreach (RoundNode source in _round.Targets.OrderByDescending(node => node.Leaders)
            .ThenBy(node => node.Name))
        {
            if (WayFrom(source, steps) is { } way) return way;
        }
        return null;
    }

    /// <summary>For each pair of nodes, a group whose leadership can go from the first to the second.</summary>
    private Dictionary<NodeName, SortedDictionary<NodeName, ModelGroup>> Steps()
    {
        var steps = new Dictionary<NodeName, SortedDictionary<NodeName, ModelGroup>>();
        foreach (ModelGroup group in _groups)
        {
            NodeName leader = group.Leader!.Value;
            foreach (RoundNode to in _round.Successors(group))
            {
                if (!_round.Loads.Allows(group, RoundLoads.OfLeading(group), _round.Node(leader), to)) continue;
                if (!steps.TryGetValue(leader, out SortedDictionary<NodeName, ModelGroup>? from))
                    steps[leader] = from = [];
                from.TryAdd(to.Name, group);
            }
        }
        return steps;
    }

    private List<(ModelGroup, RoundNode)>? WayFrom(
        RoundNode source, Dictionary<NodeName, SortedDictionary<NodeName, ModelGroup>> steps)
    {
        var reached = new Dictionary<NodeName, (NodeName From, ModelGroup Group)>();
        var queue = new Queue<NodeName>([source.Name]);
        while (queue.TryDequeue(out NodeName node))
        {
            if (!steps.TryGetValue(node, out SortedDictionary<NodeName, ModelGroup>? next)) continue;
            foreach ((NodeName to, ModelGroup group) in next)
            {
                if (to == source.Name || !reached.TryAdd(to, (node, group))) continue;
                if (_round.Node(to).Leaders + 2 <= source.Leaders) return Way(source.Name, to, reached);
                queue.Enqueue(to);
            }
        }
        return null;
    }

    private List<(ModelGroup, RoundNode)> Way(
        NodeName source, NodeName end, Dictionary<NodeName, (NodeName From, ModelGroup Group)> reached)
    {
        var way = new List<(ModelGroup, RoundNode)>();
        for (NodeName node = end; node != source;)
        {
            (NodeName from, ModelGroup group) = reached[node];
            way.Insert(0, (group, _round.Node(node)));
            node = from;
        }
        return way;
    }
}
