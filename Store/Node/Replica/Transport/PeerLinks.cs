using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// All of a node's links. Each peer has two: one for ordinary Raft messages and one for snapshot chunks, so that a
/// large snapshot never delays a heartbeat. Thread-safe.
/// </summary>
internal sealed class PeerLinks(
    ClusterId cluster, FormationNode self, INetwork network, NodeDirectory directory, ILogger logger)
{
    private const int MaxPendingBytes = 64 << 20;
    private const int MaxPendingSnapshotBytes = 7 << 20;

    // Never modified in place, only replaced.
    private volatile Peers _peers = new([], directory, cluster, self, network, logger);

    private volatile bool _hasUnsent;
    private bool _flushIsScheduled;

    /// <summary>Updates the links to match a directory. Links to nodes that remain are kept.</summary>
    public void Update(NodeDirectory nodes) =>
        _peers = new Peers(_peers.ByName, nodes, cluster, self, network, logger);

    /// <summary>How many messages were appended for the current nodes.</summary>
    public long Appended => _peers.All.Sum(peer => peer.Messages.Appended + peer.Snapshots.Appended);

    /// <summary>Adds a message to the next frame, or drops it if the node has left the cluster.</summary>
    public void Append(NodeName to, in MessageAddress address, RaftMessage message)
    {
        if (!_peers.ByName.TryGetValue(to, out Peer? peer)) return;
        (message is SnapshotChunk ? peer.Snapshots : peer.Messages).Append(address, message);
        Volatile.Write(ref peer.HasUnsent, true);
        _hasUnsent = true;
    }

    /// <summary>
    /// Sends the messages after the turns that are already queued, so that those turns' messages share the same frames.
    /// </summary>
    public void FlushSoon(TaskScheduler scheduler)
    {
        if (!_hasUnsent || Interlocked.Exchange(ref _flushIsScheduled, true)) return;
        SharedWork.Start(static links => ((PeerLinks)links!).Flush(), this,
            TaskCreationOptions.DenyChildAttach, scheduler);
    }

    public void Flush()
    {
        // Clear both flags first, so that a message that arrives too late for this flush schedules the next one.
        _hasUnsent = false;
        Interlocked.Exchange(ref _flushIsScheduled, false);
        foreach (Peer peer in _peers.All)
        {
            if (!Interlocked.Exchange(ref peer.HasUnsent, false)) continue;
            peer.Messages.Flush();
            peer.Snapshots.Flush();
        }
    }

    private sealed record Peer(StoreId Store, PeerLink Messages, PeerLink Snapshots)
    {
        public bool HasUnsent;
    }

    private sealed class Peers
    {
        public Peers(Dictionary<NodeName, Peer> before, NodeDirectory directory, ClusterId cluster,
            FormationNode self, INetwork network, ILogger logger)
        {
            foreach (FormationNode node in directory.Nodes)
            {
                if (node.Name == self.Name) continue;
                if (!before.TryGetValue(node.Name, out Peer? peer) || peer.Store != node.Store)
                {
                    var header = new FrameHeader(cluster, self.Store, node.Store);
                    peer = new Peer(node.Store,
                        new PeerLink(node.Name, network, header, MaxPendingBytes, logger),
                        new PeerLink(node.Name, network, header, MaxPendingSnapshotBytes, logger));
                }
                ByName[node.Name] = peer;
            }
            All = [.. ByName.Values];
        }

        public Dictionary<NodeName, Peer> ByName { get; } = [];

        public Peer[] All { get; }
    }
}
