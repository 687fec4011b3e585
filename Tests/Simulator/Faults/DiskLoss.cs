using Orleans.Raft.Core;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Follows the loss of one node's disk at a time. The node either stays dead and is removed, or refuses to start and
/// is replaced.
/// </summary>
internal sealed class DiskLoss
{
    private bool _isRefusalDue;

    /// <summary>The node whose disk is gone, until it gets an empty one or is removed.</summary>
    public NodeName? Node { get; private set; }

    public FaultKind Cause { get; private set; }

    /// <summary>The node that is lost and never comes back.</summary>
    public NodeName? Dead { get; private set; }

    /// <summary>The node that is coming back with an empty disk.</summary>
    public NodeName? Replacing { get; private set; }

    public bool IsOver => Node is null && Replacing is null;

    public void Begin(NodeName node, FaultKind cause) => (Node, Cause) = (node, cause);

    public void NoteDead() => Dead = Node;

    public void ExpectRefusal() => _isRefusalDue = true;

    /// <summary>Called when the node refuses to start; true only for the refusal that was expected.</summary>
    public bool TryBeginReplacement()
    {
        if (!_isRefusalDue) return false;
        _isRefusalDue = false;
        Replacing = Node;
        return true;
    }

    /// <summary>The node has an empty disk now, or was removed.</summary>
    public void End() => Node = Dead = null;

    public void EndReplacement() => Replacing = null;
}
