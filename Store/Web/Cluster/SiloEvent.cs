using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>A silo went down, or is back.</summary>
/// <param name="Time">In milliseconds since 1970.</param>
/// <param name="Kind"><c>down</c> or <c>back</c>.</param>
internal sealed record SiloEvent(long Time, string Kind, string Node, string Text)
{
    /// <summary>Every node that runs sees the same change. Only the first report of each is kept.</summary>
    public static SiloEvent[] Of(IEnumerable<NodeStatus> nodes)
    {
        Dictionary<NodeName, bool> isDown = [];
        List<SiloEvent> changes = [];
        foreach (NodeEvent seen in nodes.SelectMany(node => node.Events ?? []).OrderBy(seen => seen.Time))
        {
            if (isDown.TryGetValue(seen.Node, out bool was) && was == seen.IsDown) continue;
            isDown[seen.Node] = seen.IsDown;
            changes.Add(new(seen.Time.ToUnixTimeMilliseconds(), seen.IsDown ? "down" : "back", seen.Node.Value, seen.Text));
        }
        return [.. changes];
    }
}
