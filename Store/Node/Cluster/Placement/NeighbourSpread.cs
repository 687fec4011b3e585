using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Spreads the leaders of neighbouring groups. Groups are neighbours if their keys begin alike up to a slash, as the
/// states of one grain class do. Those get busy together, and their grains may be placed on their leaders.
/// </summary>
/// <remarks>
/// A step takes a leader from a node that leads at least two groups of a prefix more than another node. If the leader
/// counts would then be less even, the other node gives a leader in exchange. That one comes from a prefix of which the
/// other node leads more. So each step lowers the sum of the squares of what each node leads of each prefix, and the
/// steps end. If one transfer of an exchange fails, <see cref="LeaderBalance"/> evens the counts out again.
/// </remarks>
internal sealed class NeighbourSpread
{
    private readonly PlacementPass _pass;
    private readonly Dictionary<GroupId, string> _prefixes = [];
    private readonly Dictionary<(string Prefix, NodeName Node), int> _counts = [];
    private readonly ILookup<NodeName, ModelGroup> _led;

    public NeighbourSpread(PlacementPass pass)
    {
        _pass = pass;
        ModelGroup[] groups = [.. pass.Groups.Where(group => !group.IsMeta && group.Leader is not null)];
        _led = groups.ToLookup(group => group.Leader!.Value);
        HashSet<string> known = [.. groups.Select(group => SharedPrefixOf(group.Descriptor))];
        foreach (ModelGroup group in groups)
        {
            // The last group of a prefix ends beyond it, so only its start shows where it belongs.
            string prefix = UpToLastSlash(group.Descriptor.Start);
            while (!known.Contains(prefix) && prefix.Length > 0)
                prefix = prefix[..(prefix.AsSpan(0, prefix.Length - 1).LastIndexOf('/') + 1)];
            _prefixes[group.Group] = prefix;
            Count(group, group.Leader!.Value, +1);
        }
    }

    /// <param name="maxTransfers">A pair of transfers is finished even beyond this.</param>
    public void Run(int maxTransfers)
    {
        HashSet<(PassNode, PassNode)> withoutExchange = [];
        foreach (PassNode from in _pass.Targets)
        {
            foreach (ModelGroup group in _led[from.Name])
            {
                if (maxTransfers <= 0) return;
                if (CountOf(group, from) < 2) continue;
                foreach (PassNode to in Takers(group, from).OrderBy(node => (CountOf(group, node), node.Name)))
                {
                    if (CountOf(group, to) + 2 > CountOf(group, from)) break;
                    if (from.Leaders <= to.Leaders)
                    {
                        if (withoutExchange.Contains((from, to)) || FindExchange(to, from) is not { } back)
                        {
                            withoutExchange.Add((from, to));
                            continue;
                        }
                        Transfer(back, to, from, $"{to.Name} takes over {group.Group} in exchange");
                        maxTransfers--;
                    }
                    Transfer(group, from, to, $"{from.Name} leads {CountOf(group, from)} groups with neighbouring "
                        + $"keys, and {to.Name} {CountOf(group, to)}");
                    maxTransfers--;
                    break;
                }
            }
        }
    }

    private static string SharedPrefixOf(GroupDescriptor group) =>
        UpToLastSlash(group.Start.AsSpan(0, group.Start.AsSpan().CommonPrefixLength(group.End)));

    private static string UpToLastSlash(ReadOnlySpan<byte> key) =>
        Encoding.Latin1.GetString(key[..(key.LastIndexOf((byte)'/') + 1)]);

    private ModelGroup? FindExchange(PassNode from, PassNode to) => _led[from.Name]
        .Where(group => CountOf(group, from) > CountOf(group, to) && Takers(group, from).Contains(to))
        .MaxBy(group => CountOf(group, from) - CountOf(group, to));

    private IEnumerable<PassNode> Takers(ModelGroup group, PassNode from) => _pass.IsChanging(group)
        ? []
        : _pass.Successors(group).Where(to => _pass.Loads.Allows(group, PassLoads.OfLeading(group), from, to));

    private void Transfer(ModelGroup group, PassNode from, PassNode to, string reason)
    {
        _pass.Transfer(group, to, reason);
        Count(group, from.Name, -1);
        Count(group, to.Name, +1);
    }

    /// <summary>How many of a group's neighbours a node leads, the group itself included.</summary>
    private int CountOf(ModelGroup group, PassNode node) =>
        _counts.GetValueOrDefault((_prefixes[group.Group], node.Name));

    private void Count(ModelGroup group, NodeName node, int change)
    {
        (string, NodeName) key = (_prefixes[group.Group], node);
        _counts[key] = _counts.GetValueOrDefault(key) + change;
    }
}
