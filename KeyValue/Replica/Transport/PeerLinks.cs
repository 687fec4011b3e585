using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// All of a node's links. Each peer has two: one for ordinary Raft messages and one for snapshot chunks, so that a
/// large snapshot never delays a heartbeat. Thread-safe.
/// </summary>
internal sealed class PeerLinks(
    ClusterId cluster, FormationNode self, INetwork network, NodeDirectory directory, ILogger logger)
{
    private const int MaxPendingBytes = 64 << 20;
    private const int MaxPendingSnapshotBytes = 7 << 20;

    /// <summary>A frame of this size gains nothing by waiting for more messages.</summary>
    private const int MaxDelayedBytes = 128 << 10;

    // Never modified in place, only replaced.
    private volatile Peers _peers = new([], directory, cluster, self, network, logger);

    private volatile bool _hasUnsent;
    private bool _flushIsScheduled;

    /// <summary>Null if every message is sent at once.</summary>
    public SendDelay? Delay { get; init; }

    /// <summary>Updates the links to match a directory. Links to nodes that remain are kept.</summary>
    public void Update(NodeDirectory nodes) =>
        _peers = new Peers(_peers.ByName, nodes, cluster, self, network, logger);

    /// <summary>How many messages were appended for the current nodes.</summary>
    public long Appended => _peers.All.Sum(peer => peer.Messages.Appended + peer.Snapshots.Appended);

    /// <summary>Adds a message to the next frame, or drops it if the node has left the cluster.</summary>
    /// <param name="mayWait">Whether the message may wait for the next one that must not; see <see cref="Delay"/>.</param>
    public void Append(NodeName to, in MessageAddress address, RaftMessage message, bool mayWait = false)
    {
        if (!_peers.ByName.TryGetValue(to, out Peer? peer)) return;
        int pendingBytes = (message is SnapshotChunk ? peer.Snapshots : peer.Messages).Append(address, message);
        if (!mayWait || pendingBytes > MaxDelayedBytes || Delay is null) MakeDue(peer);
        else Delay.Begin(address.Group, message is AppendEntries append && append.LeaderCommit >= append.Previous.Index, this);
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
            if (!Interlocked.Exchange(ref peer.IsDue, false)) continue;
            peer.Messages.Flush();
            peer.Snapshots.Flush();
        }
    }

    /// <summary>Sends the messages that wait too.</summary>
    public void FlushAllSoon(TaskScheduler scheduler)
    {
        foreach (Peer peer in _peers.All) MakeDue(peer);
        FlushSoon(scheduler);
    }

    private void MakeDue(Peer peer)
    {
        Volatile.Write(ref peer.IsDue, true);
        _hasUnsent = true;
    }

    private sealed record Peer(StoreId Store, PeerLink Messages, PeerLink Snapshots)
    {
        /// <summary>Whether the links have a message that must not wait.</summary>
        public bool IsDue;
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
