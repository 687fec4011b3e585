using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Takes the leaders off slow nodes, and balances the others. While one node leads at least two groups more than another, it looks for a chain of leadership
/// transfers between them, possibly through other nodes. When no such chain is left, no arrangement is more even.
/// </summary>
internal sealed class LeaderBalance
{
    private readonly PlacementPass _pass;
    private readonly List<ModelGroup> _groups;
    private int _left;

    public LeaderBalance(PlacementPass pass, int most)
    {
        _pass = pass;
        _left = most;
        _groups =
        [
            .. pass.Groups.Where(group => !group.IsMeta && !pass.IsChanging(group)
                && group.Leader is { } leader && pass.Node(leader).State == NodeState.Up),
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
            foreach ((ModelGroup group, PassNode to) in Enumerable.Reverse(way))
            {
                PassNode from = _pass.Node(group.Leader!.Value);
                _pass.Transfer(group, to, $"{from.Name} leads {from.Leaders} groups and {to.Name} {to.Leaders}");
                _groups.Remove(group);
            }
        }
    }

    private void RelieveSlowNodes()
    {
        foreach (ModelGroup group in _groups.FindAll(group => _pass.IsSlow(_pass.Node(group.Leader!.Value))))
        {
            if (_left <= 0 || _pass.Successors(group).MinBy(node => (node.Leaders, node.Name)) is not { } to) continue;
            _pass.Transfer(group, to, $"{group.Leader} is slow");
            _groups.Remove(group);
            _left--;
        }
    }

    private List<(ModelGroup Group, PassNode To)>? FindWay()
    {
        Dictionary<NodeName, SortedDictionary<NodeName, ModelGroup>> steps = Steps();
        foreach (PassNode source in _pass.Targets.OrderByDescending(node => node.Leaders)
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
            foreach (PassNode to in _pass.Successors(group))
            {
                if (!_pass.Loads.Allows(group, PassLoads.OfLeading(group), _pass.Node(leader), to)) continue;
                if (!steps.TryGetValue(leader, out SortedDictionary<NodeName, ModelGroup>? from))
                    steps[leader] = from = [];
                from.TryAdd(to.Name, group);
            }
        }
        return steps;
    }

    private List<(ModelGroup, PassNode)>? WayFrom(
        PassNode source, Dictionary<NodeName, SortedDictionary<NodeName, ModelGroup>> steps)
    {
        var reached = new Dictionary<NodeName, (NodeName From, ModelGroup Group)>();
        var queue = new Queue<NodeName>([source.Name]);
        while (queue.TryDequeue(out NodeName node))
        {
            if (!steps.TryGetValue(node, out SortedDictionary<NodeName, ModelGroup>? next)) continue;
            foreach ((NodeName to, ModelGroup group) in next)
            {
                if (to == source.Name || !reached.TryAdd(to, (node, group))) continue;
                if (_pass.Node(to).Leaders + 2 <= source.Leaders) return Way(source.Name, to, reached);
                queue.Enqueue(to);
            }
        }
        return null;
    }

    private List<(ModelGroup, PassNode)> Way(
        NodeName source, NodeName end, Dictionary<NodeName, (NodeName From, ModelGroup Group)> reached)
    {
        var way = new List<(ModelGroup, PassNode)>();
        for (NodeName node = end; node != source;)
        {
            (NodeName from, ModelGroup group) = reached[node];
            way.Insert(0, (group, _pass.Node(node)));
            node = from;
        }
        return way;
    }
}
