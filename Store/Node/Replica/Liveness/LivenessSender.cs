using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Tells every other node, once per interval, that this one is alive. At most one frame per node is in flight, so
/// frames to an unresponsive node do not pile up.
/// </summary>
internal sealed class LivenessSender(ClusterId cluster, FormationNode self, INetwork network, ulong bootNonce,
    TimeSpan interval)
{
    // The array is never modified, only replaced.
    private volatile FormationNode[] _peers = [];
    private readonly Lock _lock = new();
    private readonly HashSet<NodeName> _underWay = [];
    private TimeSpan _next;
    private ulong _sequence;

    /// <summary>When the next frames are due.</summary>
    public TimeSpan NextAt
    {
        get
        {
            lock (_lock) return _next;
        }
    }

    public void Update(NodeDirectory nodes) => _peers = [.. nodes.Nodes.Where(node => node.Name != self.Name)];

    public void Tick(TimeSpan now) => Send(now, leastDelay: TimeSpan.Zero);

    public void SendIfOverdue(TimeSpan now) => Send(now, leastDelay: interval / 2);

    private void Send(TimeSpan now, TimeSpan leastDelay)
    {
        lock (_lock)
        {
            if (now < _next + leastDelay) return;
            _next = now + interval;
            _sequence++;
        }
        foreach (FormationNode peer in _peers)
        {
            lock (_lock)
            {
                if (!_underWay.Add(peer.Name)) continue;
            }
            var header = new FrameHeader(cluster, self.Store, peer.Store);
            _ = SendAsync(peer.Name, new LivenessFrame(header, bootNonce, _sequence).Encode());
        }
    }

    private async Task SendAsync(NodeName peer, byte[] frame)
    {
        try
        {
            await network.SendAsync(peer, frame);
        }
        finally
        {
            lock (_lock) _underWay.Remove(peer);
        }
    }
}
