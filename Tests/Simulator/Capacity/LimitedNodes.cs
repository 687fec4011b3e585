using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>Gives each simulated node one core, which its store shares with its application, and charges it for their work.</summary>
internal sealed class LimitedNodes
{
    private static readonly TimeSpan NetworkDelay = TimeSpan.FromMilliseconds(0.1), FlushTime = TimeSpan.FromMilliseconds(0.5);
    private static readonly StoreLimits s_limits = new();

    private readonly StoreCluster _cluster;
    private readonly Costs _costs;
    private readonly Dictionary<NodeName, LimitedNode> _nodes = [];

    // The node whose client is sending a request just now; null for a client outside the cluster.
    private LimitedNode? _sender;
    private NodeName _asked;

    public LimitedNodes(StoreCluster cluster, Costs costs)
    {
        (_cluster, _costs) = (cluster, costs);
        cluster.Network.Faults = new NetworkFaults { Delay = (NetworkDelay, NetworkDelay) };
        cluster.Network.Sent = (from, to, frame) =>
        {
            Of(from).Write(Of(to));
            Of(from).Spend(CostOfEntries(Of(from), frame.Span));
        };
        cluster.Network.Observed = (_, to, frame) => Of(to).Spend(CostOfEntries(Of(to), frame.Span));
        cluster.Requested = (node, request) =>
        {
            _asked = node;
            Of(node).Spend(costs.Request + (request.Batch.Length * costs.Byte) + (_sender is null ? 2 * costs.Frame : 0));
            _sender?.Write(Of(node));
        };
        foreach (NodeName node in cluster.Nodes.Keys) Of(node);
    }

    /// <summary>The work of all nodes so far.</summary>
    public NodeWork Work => _nodes.Values.Select(node => node.Work).Aggregate((sum, one) => sum + one);

    public LimitedNode Of(NodeName name)
    {
        if (_nodes.TryGetValue(name, out LimitedNode? node)) return node;
        _nodes[name] = node = new LimitedNode(_cluster, name, _costs);
        _cluster.Disks[name].Latency = operation =>
        {
            if (operation.Kind != DiskOperationKind.Flush) return ValueTask.CompletedTask;
            node.Spend(_costs.Flush);
            return new(_cluster.Time.AfterAsync(FlushTime));
        };
        return node;
    }

    /// <summary>The client of a silo. Its callers run in <see cref="LimitedNode.Application"/>.</summary>
    public KvClient CreateClient(NodeName name, ulong seed) =>
        new(new SiloConnection(this, Of(name), _cluster.Connect()), _cluster.Time, Of(name).Application, new(), seed)
        {
            LaneScheduler = _cluster.SchedulerOf(name),
        };

    /// <summary>A node pays for an entry when it first sends or receives it.</summary>
    private double CostOfEntries(LimitedNode node, ReadOnlySpan<byte> frame)
    {
        double cost = frame.Length * _costs.Byte;
        if (FrameReader.TryOpen(frame, out _, out FrameReader reader) != FrameStatus.Ok) return cost;
        while (reader.TryReadNext(out MessageAddress address, out RaftMessage? message, out _))
        {
            if (address.Group == GroupId.Meta || message is not AppendEntries append) continue;
            foreach (LogEntry entry in append.Entries.Span)
            {
                if (entry.Kind != EntryKind.Command || !node.TryStore(address.Group, entry.Index)) continue;
                cost += entry.Payload.Length * _costs.Byte;
                for (var commands = new CommandBatchReader(entry.Payload.Span); commands.MoveNext();)
                    cost += _costs.Operation * Math.Max(1, CountKeys(commands.Operation) / 3.0);
            }
        }
        return cost;
    }

    private static int CountKeys(ReadOnlySpan<byte> operation)
    {
        int count = 0;
        if (!Operation.HasContent(Operation.KindOf(operation))) return count;
        for (var keys = new OperationKeys(ParsedOperation.Parse(operation, s_limits, out _)); keys.MoveNext();) count++;
        return count;
    }

    private sealed class SiloConnection(LimitedNodes nodes, LimitedNode own, IStoreConnection inner) : IStoreConnection
    {
        public bool IsRemote => true;

        public ValueTask<StoreRoutes?> GetRoutesAsync() => inner.GetRoutesAsync();

        public async Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
        {
            own.Spend(nodes._costs.Request + (request.Batch.Length * nodes._costs.Byte));
            (nodes._sender, nodes._asked) = (own, own.Name);
            Task<GroupReply> sent = inner.ExecuteAsync(group, request);
            (nodes._sender, LimitedNode leader) = (null, nodes.Of(nodes._asked));
            GroupReply reply = await sent;
            leader.Write(own);
            return reply;
        }
    }
}
