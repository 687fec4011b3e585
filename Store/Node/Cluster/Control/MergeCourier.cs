using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The result of asking for a frozen group's content. If both fields are null, try again later.</summary>
/// <param name="Problem">Why the merge is impossible, or null.</param>
internal readonly record struct MergeCut(MergeContent? Content, string? Problem)
{
    /// <summary>The group's latest changes, for its watchers; may be empty.</summary>
    public ReadOnlyMemory<byte> Changes { get; init; }
}

/// <summary>The services that a node provides to its <see cref="MergeCourier"/>.</summary>
internal interface IMergeNode
{
    TimeSpan Now { get; }

    /// <summary>The maximum size of a chunk.</summary>
    int MostChunkBytes { get; }

    /// <summary>
    /// Freezes the group if this node leads it, and encodes its content. Every leader produces the same bytes.
    /// </summary>
    Task<MergeCut> CutAsync(FreezeDecision order);

    /// <summary>Sends a message without retrying; it may be lost.</summary>
    void Send(NodeName to, ControlMessage message);
}

/// <summary>
/// Sends the content of a frozen source to the target of its merge: one merge at a time, one chunk at a time. A lost
/// chunk is resent when the controller repeats its order. Thread-safe.
/// </summary>
internal sealed class MergeCourier(IMergeNode node)
{
    // A shipment (the content being sent) is discarded unless the controller repeats its order within this time.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan TroubleAge = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly SortedDictionary<MergeId, (string Reason, TimeSpan At)> _troubles = [];

    // Invariant: there is at most one shipment, because it can be large.
    private Shipment? _shipment;
    private bool _isCutting;

    /// <summary>The merges that this node was ordered to run but that cannot succeed, each with the reason.</summary>
    public IReadOnlyList<MergeTrouble> Troubles
    {
        get
        {
            lock (_lock) return [.. _troubles.Select(trouble => new MergeTrouble(trouble.Key, trouble.Value.Reason))];
        }
    }

    /// <summary>The size of the content that the courier holds.</summary>
    internal int HeldBytes
    {
        get
        {
            lock (_lock) return _shipment?.Content.Bytes.Length ?? 0;
        }
    }

    public void Tick(TimeSpan now)
    {
        lock (_lock)
        {
            if (_shipment is { } old && now - old.OrderedAt >= Patience) _shipment = null;
            foreach ((MergeId merge, (_, TimeSpan at)) in _troubles.ToArray())
                if (now - at >= TroubleAge) _troubles.Remove(merge);
        }
    }

    /// <summary>Starts or continues a merge, and describes the outcome.</summary>
    public async Task<string> ObeyAsync(FreezeDecision order)
    {
        lock (_lock)
        {
            if (_isCutting) return "the content for an earlier order is still being encoded";
            if (_shipment is { } known && known.Merge == order.Merge) return GoOn(known, order);
            // Merges run one at a time, so an order with a lower merge id is for a merge that has already ended.
            if (_shipment is { } other && other.Merge > order.Merge) return $"{other.Merge} is under way here";
            _isCutting = true;
        }
        MergeCut cut = default;
        try
        {
            cut = await node.CutAsync(order);
        }
        finally
        {
            lock (_lock) _isCutting = false;
        }
        lock (_lock)
        {
            if (cut.Problem is { } problem)
            {
                _troubles[order.Merge] = (problem, node.Now);
                return problem;
            }
            if (cut.Content is not { } content) return "it is not frozen yet";
            _shipment = new Shipment(order, content) { OrderedAt = node.Now, Changes = cut.Changes };
            Send(_shipment);
            return $"{content.Bytes.Length} bytes go to {order.TargetNode}";
        }
    }

    /// <summary>Handles the target's reply to a chunk.</summary>
    public void Receive(MergeReply reply)
    {
        lock (_lock)
        {
            if (_shipment is not { } shipment || shipment.Merge != reply.Merge) return;
            switch (reply.Status)
            {
                case MergeReplyStatus.Wanted when reply.NextOffsetBytes < shipment.Content.Bytes.Length:
                    shipment.WasHeard = true;
                    shipment.NextOffsetBytes = reply.NextOffsetBytes;
                    Send(shipment);
                    break;
                case MergeReplyStatus.Refused:
                    _troubles[reply.Merge] = (reply.Text, node.Now);
                    _shipment = null;
                    break;
                case MergeReplyStatus.Over: _shipment = null; break;
            }
        }
    }

    private string GoOn(Shipment shipment, FreezeDecision order)
    {
        shipment.TargetNode = order.TargetNode;
        shipment.OrderedAt = node.Now;
        bool wasHeard = shipment.WasHeard;
        shipment.WasHeard = false;
        if (!wasHeard) Send(shipment);
        return $"the chunk at {shipment.NextOffsetBytes} of {shipment.Content.Bytes.Length} bytes is "
            + (wasHeard ? "on its way" : "sent again");
    }

    private void Send(Shipment shipment)
    {
        if (shipment is { NextOffsetBytes: 0, Changes.IsEmpty: false })
            node.Send(shipment.TargetNode, new MergeChanges(shipment.Target, shipment.Merge, shipment.Changes));
        if (shipment.Content.ChunkAt(shipment.NextOffsetBytes, node.MostChunkBytes) is { } chunk)
            node.Send(shipment.TargetNode, new MergePart(shipment.Target, chunk));
    }

    private sealed class Shipment(FreezeDecision order, MergeContent content)
    {
        public MergeId Merge => order.Merge;

        public GroupId Target => order.Target;

        public MergeContent Content => content;

        public ReadOnlyMemory<byte> Changes { get; init; }

        public NodeName TargetNode { get; set; } = order.TargetNode;

        public TimeSpan OrderedAt { get; set; }

        public long NextOffsetBytes { get; set; }

        /// <summary>Whether a reply has arrived since the last order.</summary>
        public bool WasHeard { get; set; }
    }
}
