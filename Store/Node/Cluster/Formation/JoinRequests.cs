using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The nodes that are asking a member to let them join. Thread-safe.</summary>
internal sealed class JoinRequests
{
    private const int MaxRequests = 1000;

    /// <summary>
    /// A request ends unless it is repeated. Otherwise one start without its disk could cost a node that disk much
    /// later.
    /// </summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private readonly SortedDictionary<NodeName, (StoreId Store, TimeSpan At, TimeSpan AnsweredAt)> _requests = [];

    /// <summary>Each node with the store id from its latest hello.</summary>
    public IReadOnlyList<FormationNode> Current(TimeSpan now)
    {
        lock (_lock)
        {
            foreach (NodeName name in _requests.Keys.Where(name => now - _requests[name].At > Lifetime).ToArray())
                _requests.Remove(name);
            return [.. _requests.Select(request => new FormationNode(request.Key, request.Value.Store))];
        }
    }

    /// <returns>Whether the node has waited so long that it should be told why.</returns>
    public bool Note(FormationNode node, TimeSpan now)
    {
        lock (_lock)
        {
            bool isKnown = _requests.TryGetValue(node.Name, out var before);
            // A node that keeps changing its name must not fill the memory.
            if (!isKnown && _requests.Count >= MaxRequests) return false;
            bool isAnswerDue = isKnown && now - before.AnsweredAt >= Lifetime;
            _requests[node.Name] = (node.Store, now, isKnown && !isAnswerDue ? before.AnsweredAt : now);
            return isAnswerDue;
        }
    }

    public void RemoveMembers(IEnumerable<FormationNode> members)
    {
        lock (_lock)
        {
            foreach (FormationNode member in members) _requests.Remove(member.Name);
        }
    }
}
