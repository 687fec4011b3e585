using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Tells which nodes must still get an <see cref="OldControlFrame"/>. Thread-safe.</summary>
/// <remarks>
/// The level alone does not decide. The seeds' store stays at level 1, and a node that has just started does not know
/// the level yet. So a node also answers a record with records. A release without the old form must therefore answer
/// each old frame with some record, which makes the sender switch.
/// </remarks>
internal sealed class OldFramePeers
{
    private readonly Lock _lock = new();
    private readonly HashSet<NodeName> _sendRecords = [];

    /// <param name="frame">A valid control frame of that node.</param>
    public void Note(NodeName from, ReadOnlySpan<byte> frame)
    {
        lock (_lock)
        {
            if (ControlFrame.HoldsRecord(frame)) _sendRecords.Add(from);
            else _sendRecords.Remove(from);
        }
    }

    /// <param name="level">The cluster's level, as far as this node knows it.</param>
    public bool NeedsOldFrame(NodeName to, int level)
    {
        lock (_lock) return level < FeatureLevel.NamedMessages && !_sendRecords.Contains(to);
    }
}
