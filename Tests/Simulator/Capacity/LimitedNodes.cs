using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Gives each simulated node one core: work costs virtual time, during which the node runs nothing else. The costs fit
/// what <c>docs/internals/performance.md</c> says of three real silos: a put of 256 bytes takes 9 us in large batches,
/// and the 20 messages of 256 puts take as long again.
/// </summary>
/// <param name="slowdown">
/// Multiplies the costs of writes, so that few of them fill a node. Heartbeats and reports keep their real cost,
/// because they keep their real rate.
/// </param>
internal sealed class LimitedNodes(StoreCluster cluster, double slowdown)
{
    // In microseconds. Both ends pay for a message, which includes the turns and the flush that it causes.
    private const double MessageCost = 60, OperationCost = 2.5, ByteCost = 0.001;

    private static readonly TimeSpan LeastPause = TimeSpan.FromMilliseconds(1);

    private readonly Dictionary<NodeName, TimeSpan> _debts = [];

    // A node pays for storing an entry when it first sends or receives it.
    private readonly Dictionary<(NodeName, GroupId), LogIndex> _stored = [];

    public void Attach()
    {
        cluster.Network.Sent = (from, _, frame) => Spend(from, CostOf(from, frame.Span));
        cluster.Network.Observed = (_, to, frame) => Spend(to, CostOf(to, frame.Span));
        cluster.Requested = (node, request) => cluster.SchedulerOf(node).Post(
            _ => Spend(node, slowdown * ((2 * MessageCost) + (request.Batch.Length * ByteCost))), null);
    }

    private double CostOf(NodeName node, ReadOnlySpan<byte> frame)
    {
        if (FrameReader.TryOpen(frame, out _, out FrameReader reader) != FrameStatus.Ok) return MessageCost;
        (bool isOfWrites, double stored) = (false, 0);
        while (reader.TryReadNext(out MessageAddress address, out RaftMessage? message, out _))
        {
            if (address.Group == GroupId.Meta) continue;
            isOfWrites |= message is AppendEntries or AppendEntriesReply or SnapshotChunk;
            if (message is not AppendEntries append) continue;
            foreach (LogEntry entry in append.Entries.Span)
            {
                if (entry.Index <= _stored.GetValueOrDefault((node, address.Group))) continue;
                _stored[(node, address.Group)] = entry.Index;
                int operations = entry.Kind == EntryKind.Command ? new CommandBatchReader(entry.Payload.Span).Count : 0;
                stored += (operations * OperationCost) + (entry.Payload.Length * ByteCost);
            }
        }
        return isOfWrites ? slowdown * (MessageCost + (frame.Length * ByteCost) + stored) : MessageCost;
    }

    private void Spend(NodeName node, double microseconds)
    {
        _debts[node] = _debts.GetValueOrDefault(node) + TimeSpan.FromMicroseconds(microseconds);
        if (_debts[node] < LeastPause || !cluster.IsUp(node) || cluster.SchedulerOf(node).IsPaused) return;
        cluster.Pause(node);
        _ = cluster.Scheduler.Start(async () =>
        {
            while (_debts.Remove(node, out TimeSpan debt)) await cluster.Time.AfterAsync(debt);
            cluster.Resume(node);
        });
    }
}
