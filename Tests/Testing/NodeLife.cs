using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Testing;

/// <summary>The state of a simulated process from its start to its crash.</summary>
internal sealed class NodeLife(NodeName name, NodeScheduler lane, NodeClock clock)
{
    private static readonly TimeSpan GrainTickPeriod = TimeSpan.FromMilliseconds(25);

    private ITimer? _ticker;

    public NodeName Name => name;

    public NodeScheduler Lane => lane;

    public NodeClock Clock => clock;

    /// <summary>How often the node has been ticked.</summary>
    public long Ticks { get; private set; }

    /// <summary>Null until its storage is open.</summary>
    public StoreNode? Node { get; set; }

    /// <summary>The newer instances of replicas that a test has opened twice. The node does not use them yet.</summary>
    public List<Replica> SecondInstances { get; } = [];

    /// <summary>Ticks node and replicas by the node's own clock.</summary>
    /// <param name="rests">Whether ticks are skipped while the node rests, as on silos.</param>
    public void StartTicking(StoreNode node, TimeSpan period, bool rests) => _ticker = clock.CreateTimer(_ =>
    {
        Ticks++;
        node.Tick();
        foreach (Replica replica in SecondInstances) replica.Tick();
        if (rests && node.Rest() is { Ticks: > 0 } rest) _ticker!.Change(rest, period);
    }, null, period, period);

    /// <param name="sparesTicks">Whether the replica gets a timer of its own, like that of a <c>RaftPeerGrain</c>.</param>
    public Task OpenAsync(GroupId group, bool sparesTicks) =>
        sparesTicks ? OpenWithTimerAsync(group) : Node!.OpenReplicaUnlessRemovedAsync(group, lane);

    public void StopTicking() => _ticker?.Dispose();

    /// <summary>The open replicas. If one is open twice, only the younger, unfenced instance.</summary>
    public IEnumerable<Replica> YoungestReplicas => Node is null ? []
        : SecondInstances.Count == 0 ? Node.Replicas
        : Node.Replicas.Select(replica => YoungestOf(replica.Group) ?? replica);

    public Replica? FindYoungest(GroupId group) => YoungestOf(group) ?? Node?.Find(group);

    private Replica? YoungestOf(GroupId group) => SecondInstances.FindLast(other => other.Group == group);

    private async Task OpenWithTimerAsync(GroupId group)
    {
        (Replica? replica, ITimer? timer, bool isAwake) = (null, null, false);
        timer = clock.CreateTimer(_ => Tick(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        try
        {
            replica = await Node!.OpenReplicaAsync(group, lane, awake => Set(isAwake = awake, TimeSpan.Zero, GrainTickPeriod));
        }
        catch (ReplicaRefusedException) when (Node!.FindOwn(group) is null)
        {
            timer.Dispose();
        }

        void Tick()
        {
            TimeSpan pause = replica?.PauseAfterTick ?? TimeSpan.Zero;
            replica?.Tick();
            Set(isAwake, pause, replica?.NeedsFewTicks == true ? replica.Options.HeartbeatInterval : GrainTickPeriod);
        }

        void Set(bool runs, TimeSpan pause, TimeSpan step) => timer!.Change(
            runs ? pause + step - new TimeSpan((clock.GetTimestamp() + pause.Ticks) % step.Ticks) : Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan);
    }

    public void Receive(StoreNode node, ReadOnlyMemory<byte> frame)
    {
        node.Receive(frame.Span);
        if (SecondInstances.Count == 0 || !node.Formed.IsCompletedSuccessfully) return;
        FormationRecord record = node.Formation;
        if (FrameReader.TryOpen(frame.Span, out FrameHeader header, out FrameReader reader) != FrameStatus.Ok
            || header.Cluster != record.Cluster || header.To != record.StoreOf(name)
            || node.Directory.NodeOf(header.From) is not { } sender) return;
        while (reader.TryReadNext(out MessageAddress address, out RaftMessage? message, out _))
        {
            if (message is null) continue;
            foreach (Replica replica in SecondInstances)
                if (replica.Group == address.Group) replica.Deliver(address.From, sender, message);
        }
    }
}
