using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Decides whether a known node may rejoin with a different disk. It may if an administrator has replaced it, but not
/// if it has merely lost its disk. The local node may not know of a recent replacement yet, so it asks the controller
/// before refusing. Thread-safe.
/// </summary>
/// <param name="find">Finds a node's row in this node's copy of the cluster map.</param>
internal sealed class ReturningNodes(NodeAgent agent, Func<NodeName, NodeRow?> find)
{
    /// <summary>
    /// How long to wait for the controller. Without a controller the returning node cannot be admitted, so after this
    /// time it is refused and told why.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();

    // For each waiting node, the report that asks the controller for the latest map.
    private readonly Dictionary<NodeName, (StoreId Store, ulong Report, TimeSpan Since)> _asked = [];

    /// <summary>
    /// Whether a node was replaced and may therefore rejoin with a new disk. Null while the controller's answer is
    /// pending; the returning node keeps sending hello messages meanwhile.
    /// </summary>
    public bool? WasReplaced(FormationNode node, TimeSpan now)
    {
        lock (_lock)
        {
            bool isAsked = _asked.TryGetValue(node.Name, out var asked) && asked.Store == node.Store;
            // Check this before reading the row, so that an answer arriving in between is not missed.
            bool hasAnswered = isAsked && agent.HasAnswered(asked.Report);
            if (find(node.Name) is { } row && (row.Intent == NodeIntent.Removed || row.Store == node.Store))
            {
                _asked.Remove(node.Name);
                return true;
            }
            if (!isAsked) _asked[node.Name] = (node.Store, agent.Ask(), now);
            if (!isAsked || (!hasAnswered && now - asked.Since < Patience)) return null;
            // Ask the controller again next time: the node may have been replaced by then.
            _asked.Remove(node.Name);
            return false;
        }
    }
}
