using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>What a host knows about a node that does not answer.</summary>
[Flags]
internal enum NodeSigns
{
    None = 0,

    /// <summary>Another process runs at the node's address. Addresses are reused, so this only hastens the repair.
    /// </summary>
    AddressTaken = 1,

    /// <summary>The node cannot come back, so it may be forgotten as soon as no group needs it.</summary>
    Replaced = 2,

    /// <summary>Something outside this store still counts on the node, so it must not be forgotten.</summary>
    StillNeeded = 4,
}

/// <summary>
/// The notices that one node has heard from all nodes, and the waits for unheard nodes that follow from them. Every
/// node keeps them, so that a new controller knows them too. Losing them only makes the cluster wait longer.
/// Thread-safe.
/// </summary>
internal sealed class NoticeBoard(NodeName self, ControllerOptions options, SelfRepairOptions repair,
    NodeLiveness liveness, Func<NodeName, NodeSigns>? signs, FaultPoints faults)
{
    /// <summary>A platform that starts a new node first stops the old one within this many GoneAfterStop.</summary>
    private const int StartFirstPeriods = 3;

    private readonly Lock _lock = new();
    private readonly SortedDictionary<NodeName, Heard> _heard = [];

    // When this node learned of each disk that was admitted after it had started.
    private readonly Dictionary<NodeName, (StoreId Store, TimeSpan At)> _admitted = [];

    /// <summary>The nodes that were members when this one started.</summary>
    public required IReadOnlyList<FormationNode> FirstMembers { private get; init; }

    /// <returns>Whether the notice differs from the node's last one.</returns>
    public bool Note(NodeName node, NodeNotice notice, TimeSpan now)
    {
        lock (_lock)
        {
            Heard? before = _heard.GetValueOrDefault(node);
            _heard[node] = new Heard(notice, notice.IsStopping ? before?.StoppingSince ?? now : null,
                notice.IsNew ? now : before?.WasNewAt);
            return before?.Notice != notice;
        }
    }

    /// <summary>Drops the notices of former members.</summary>
    public void Keep(Func<NodeName, bool> isCurrent)
    {
        lock (_lock)
        {
            foreach (NodeName node in _heard.Keys.Where(node => !isCurrent(node)).ToArray()) _heard.Remove(node);
        }
    }

    public void NoteMembers(NodeDirectory members, TimeSpan now)
    {
        lock (_lock)
        {
            foreach (NodeName gone in _admitted.Keys.Where(name => members.StoreOf(name) != _admitted[name].Store).ToArray()) _admitted.Remove(gone);
            foreach (FormationNode node in members.Nodes.Except(FirstMembers)) _admitted.TryAdd(node.Name, (node.Store, now));
        }
    }

    public bool HasNoticeOf(NodeName node)
    {
        lock (_lock) return _heard.ContainsKey(node);
    }

    public bool HasAnnouncedStop(NodeName node)
    {
        lock (_lock) return _heard.GetValueOrDefault(node) is { Notice.IsStopping: true };
    }

    public bool IsUnheard(NodeName node) => node != self && liveness.IsSuspected(node);

    /// <summary>Whether the node is up and has not said that it stops.</summary>
    public bool Stays(NodeName node)
    {
        if (IsUnheard(node)) return false;
        lock (_lock) return _heard.GetValueOrDefault(node) is not { Notice.IsStopping: true };
    }

    /// <summary>Adds what is known here to a node of the controller's model.</summary>
    public ModelNode Complete(ModelNode node, TimeSpan now)
    {
        Heard? heard;
        TimeSpan? lastArrival, admittedAt;
        lock (_lock)
        {
            heard = _heard.GetValueOrDefault(node.Name);
            admittedAt = _admitted.TryGetValue(node.Name, out var admitted) ? admitted.At : null;
            lastArrival = node.SilentFor < options.Placement.SuspectAfter ? null
                : _heard.Where(other => other.Key != node.Name).Max(other => other.Value.WasNewAt);
        }
        node = node with
        {
            StoppingFor = now - heard?.StoppingSince,
            IsNew = heard is { Notice.IsNew: true },
            IsUnheard = IsUnheard(node.Name),
        };
        if (node.SilentFor < options.Placement.SuspectAfter) return node;
        // A node that was never heard here stopped sending before this one started.
        TimeSpan unheardSince = liveness.HasEverHeard(node.Name) ? now - liveness.UnheardFor(node.Name) : -options.Placement.SuspectAfter;
        // Nodes that were ready before a disk was admitted have not come to replace it.
        if (admittedAt > unheardSince) unheardSince = admittedAt.Value;
        return WithWaits(node, lastArrival - unheardSince, signs?.Invoke(node.Name) ?? NodeSigns.None);
    }

    /// <param name="arrival">When a node was last new, counted from this node's last word; null if none was.</param>
    private ModelNode WithWaits(ModelNode node, TimeSpan? arrival, NodeSigns known)
    {
        PlacementOptions placement = options.Placement;
        // A new node that got ready just before this one was last heard did not arrive to fill its place.
        bool hasSuccessor = arrival > 2 * options.ReportInterval;
        bool isAddressTaken = known.HasFlag(NodeSigns.AddressTaken);
        bool cannotReturn = known.HasFlag(NodeSigns.Replaced);
        bool hasStopped = node.StoppingFor is not null;
        TimeSpan afterStop = Shortest(repair.GoneAfterStop, placement.GoneAfter);
        bool successorStartedFirst = hasStopped && arrival > -StartFirstPeriods * afterStop;

        // Copying early costs little, so any sign of a replacement is enough.
        TimeSpan goneAfter = hasSuccessor || isAddressTaken || cannotReturn ? TimeSpan.Zero
            : !hasStopped ? placement.GoneAfter
            : faults.Has(FaultPoint.StoppedNodeAwaitedForEver) ? TimeSpan.MaxValue
            : afterStop;
        // Forgetting makes the node's directory useless, so it takes two signs, or one and a wait. Null is never.
        TimeSpan? forgetAfter = known.HasFlag(NodeSigns.StillNeeded) ? null
            : cannotReturn ? TimeSpan.Zero
            : repair.ForgetAfter is not { } longest ? null
            : hasSuccessor && isAddressTaken ? TimeSpan.Zero
            : hasSuccessor || successorStartedFirst ? Shortest(repair.GoneAfterStop, longest)
            : longest;
        // A new controller takes a node that has not reported yet for unheard, so its liveness must have ceased too.
        return node.IsUnheard ? node with { GoneAfter = goneAfter, ForgetAfter = forgetAfter } : node;
    }

    private static TimeSpan Shortest(TimeSpan one, TimeSpan other) => one < other ? one : other;

    /// <param name="WasNewAt">When the node last said that it is new; null if it never did.</param>
    private sealed record Heard(NodeNotice Notice, TimeSpan? StoppingSince, TimeSpan? WasNewAt);
}
