using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Sends frames that may be lost, and drops them if the receiving node does not keep up. Thread-safe.
/// </summary>
/// <param name="most">The maximum number of frames in flight to one node.</param>
internal sealed class BoundedSender(INetwork network, int most)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<NodeName, int> _onTheirWay = [];

    /// <summary>Drops the frame and returns false if too many are in flight to the node.</summary>
    public bool TrySend(NodeName to, ReadOnlyMemory<byte> frame)
    {
        lock (_lock)
        {
            int before = _onTheirWay.GetValueOrDefault(to);
            if (before >= most) return false;
            _onTheirWay[to] = before + 1;
        }
        _ = FollowAsync(to, frame);
        return true;
    }

    private async Task FollowAsync(NodeName to, ReadOnlyMemory<byte> frame)
    {
        try
        {
            await network.SendAsync(to, frame);
        }
        finally
        {
            lock (_lock)
            {
                if (--_onTheirWay[to] == 0) _onTheirWay.Remove(to);
            }
        }
    }
}
