using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Forms a new cluster or joins an existing one. Nodes that belong to no cluster send each other hello messages with
/// their plans (the configured nodes, groups and limits). The node whose name sorts first waits until all others have
/// sent the same plan. It then persists the formation record and sends it to the others, which persist it too. A node
/// that starts later can get the record from any member, but is refused if the record lists a different disk for it.
/// </summary>
/// <remarks>
/// A peer with a different plan counts as missing, and this node normally keeps waiting for it. This node gives up only
/// if it is outvoted, which means that a majority of the nodes listed in the other plan have that plan. Exactly half is
/// enough if that half includes the other plan's first node and this node's plan can no longer get a majority. A node
/// that joins an existing cluster has no plan of its own. Once the cluster has admitted it as a member, it is sent the
/// record and accepts it. With <paramref name="joinsIfFormed"/>, plans are compared only until the cluster has formed;
/// after that, a node can join regardless of its plan.
/// </remarks>
internal sealed class ClusterFormation(
    NodeName self, FormationPlan plan, bool joins, bool joinsIfFormed, INodeStorage storage, INetwork network,
    Func<Guid> newGuid, IFormationHost host, FolderGuard folders, ILogger logger)
{

    private static readonly TimeSpan HelloInterval = TimeSpan.FromMilliseconds(200);

    private readonly byte[] _planBytes = plan.Encode();
    private readonly Lock _lock = new();
    private readonly Dictionary<NodeName, StoreId> _heard = [];
    private readonly SortedDictionary<NodeName, (FormationPlan Plan, string Difference)> _different = [];
    private readonly TaskCompletionSource<FormationRecord> _formed =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly JoinRequests _joining = new();
    private FormationRecord? _record;
    private bool _recording;
    private TimeSpan _nextHello;
    private volatile FormationDelayed? _delay;

    /// <summary>Completes with the record once it is durable here; fails with <see cref="FormationException"/> if this
    /// node is refused.</summary>
    public Task<FormationRecord> Formed => _formed.Task;

    /// <summary>The planned nodes that have not said hello yet, or have a different plan.</summary>
    public IReadOnlyList<WaitedForNode> WaitingFor
    {
        get
        {
            lock (_lock)
            {
                return [.. plan.Nodes.Where(n => n != self && !_heard.ContainsKey(n)).Select(n =>
                    new WaitedForNode(n, _different.TryGetValue(n, out (FormationPlan, string Difference) found)
                        ? found.Difference
                        : null))];
            }
        }
    }

    /// <summary>The nodes that want to join, each with the store id from its latest hello.</summary>
    public IReadOnlyList<FormationNode> Joining => _joining.Current(host.Now);

    /// <summary>Why the cluster has not admitted this node yet; null if no member has said so.</summary>
    public string? WhyNotAdmitted => _formed.Task.IsCompleted ? null : _delay?.Reason;

    /// <summary>Whether the controller has said that another directory has taken this one's place.</summary>
    public bool IsReplaced => _delay is { IsFinal: true };

    /// <summary>The nodes that get this node's hellos. A node that may form a cluster speaks only to its founders.
    /// </summary>
    private IEnumerable<NodeName> Asked => joins || !host.MayForm ? plan.Nodes.Union(host.Contacts) : plan.Nodes;

    /// <summary>Adopts a new record after the cluster's members have changed.</summary>
    public void Update(FormationRecord record)
    {
        lock (_lock) _record = record;
        _joining.RemoveMembers(record.Members);
    }

    /// <summary>Uses the record on this node's disk, if there is one.</summary>
    /// <exception cref="FormationException">The record belongs to another node, or differs from the
    /// configuration.</exception>
    public void Start()
    {
        if (storage.Formation is { } bytes)
        {
            FormationRecord record = FormationRecord.Decode(bytes);
            RequireMine(record, "this data directory was made", isHeard: false);
            lock (_lock) _record = record;
            _formed.TrySetResult(record);
        }
        else
        {
            DecideIfComplete();
        }
    }

    /// <summary>Says hello from time to time, until the node is part of a cluster or was refused.</summary>
    public void Tick(TimeSpan now)
    {
        lock (_lock)
        {
            if (now < _nextHello || _formed.Task.IsCompleted) return;
            _nextHello = now + HelloInterval;
        }
        SayHello(Asked.Where(peer => peer != self));
        DecideIfComplete();
    }

    /// <summary>Handles a formation frame. A damaged frame is logged and dropped.</summary>
    public void Receive(ReadOnlySpan<byte> frame)
    {
        // A node that was refused answers nobody.
        if (_formed.Task.IsFaulted) return;
        try
        {
            switch (FormationMessage.Decode(frame))
            {
                case var any when folders.TurnAwayIfExpelled(any.Store): break;
                case FolderExpelled expelled: folders.Receive(expelled); break;
                case FormationHello hello: HandleHello(hello); break;
                case FormationDecided decided: HandleDecided(decided); break;
                case FormationRefused refused: HandleRefused(refused); break;
                case FormationDelayed delayed: HandleDelayed(delayed); break;
                case FolderTold told: HandleTold(told); break;
                case FolderAnswer answer: folders.Receive(answer); break;
            }
        }
        catch (FormationException e)
        {
            FormationLog.FrameRefused(logger, self, e.Message);
        }
    }

    private void HandleHello(FormationHello hello)
    {
        FormationRecord? record;
        lock (_lock) record = _record;
        if (record is not null)
        {
            AnswerLateNode(record, hello);
            return;
        }
        FormationPlan theirs = FormationPlan.Decode(hello.Plan);
        // Only a member can help a node that joins, and such a node has no say in how a cluster forms.
        if (joins || !theirs.Nodes.Contains(hello.From)) return;
        // Regular hellos go only to the nodes in this node's plan. The sender is not among them but its plan names this
        // node, so answer it here.
        if (!plan.Nodes.Contains(hello.From) && theirs.Nodes.Contains(self)) SayHello([hello.From]);
        if (theirs.DifferenceTo(plan) is { } difference)
        {
            NoteDifferent(hello.From, theirs, difference);
            return;
        }
        lock (_lock)
        {
            _different.Remove(hello.From);
            _heard[hello.From] = hello.Store;
        }
        DecideIfComplete();
    }

    private void NoteDifferent(NodeName peer, FormationPlan theirs, string difference)
    {
        NodeName[] holders;
        bool mayStillAgree;
        lock (_lock)
        {
            if (!_different.TryGetValue(peer, out (FormationPlan, string Difference) before)
                || before.Difference != difference)
                FormationLog.Different(logger, self, peer, difference);
            _heard.Remove(peer);
            _different[peer] = (theirs, difference);
            holders = [.. _different.Where(d => theirs.Nodes.Contains(d.Key)
                && d.Value.Plan.DifferenceTo(theirs) is null).Select(d => d.Key)];
            mayStillAgree = 2 * plan.Nodes.Count(node => !_different.ContainsKey(node)) > plan.Nodes.Count;
        }
        // The other plan wins with a majority. It can win a tie only if this node's plan cannot get a majority.
        bool decides = 2 * holders.Length > theirs.Nodes.Count
            || (2 * holders.Length == theirs.Nodes.Count && holders.Contains(theirs.Nodes[0]) && !mayStillAgree);
        // Nodes that are not in this node's plan cannot make it give up.
        if (!decides || !holders.Any(plan.Nodes.Contains)) return;
        // Send a last hello, so that the others can see why this node is missing. It may not have sent one yet.
        SayHello(plan.Nodes.Where(node => node != self));
        _formed.TrySetException(new FormationException($"{self} is configured differently from "
            + $"{string.Join(", ", holders)}: "
            + $"{plan.DifferenceTo(theirs)}. Give all nodes the same configuration and start this one again."));
    }

    private void AnswerLateNode(FormationRecord record, FormationHello hello)
    {
        if (!record.TryGetStore(hello.From, out StoreId expected) && IsJoining(record, hello)) NoteJoining(hello);
        else if (!record.TryGetStore(hello.From, out expected))
            Refuse(hello.From, $"{hello.From} is not a member of cluster {record.Cluster}, which has "
                + $"{string.Join(", ", record.Members.Select(n => n.Name))}.");
        else if (expected != hello.Store) AnswerWithAnotherDisk(record, hello, expected);
        else Send(hello.From, new FormationDecided(self, storage.StoreId, record.Encode()).Encode());
    }

    private void AnswerWithAnotherDisk(FormationRecord record, FormationHello hello, StoreId expected)
    {
        bool? mayJoin = host.MayReturnEmpty(new FormationNode(hello.From, hello.Store));
        if (mayJoin == true) NoteJoining(hello);
        if (mayJoin == false)
            Refuse(hello.From, $"{hello.From} has an empty or foreign data directory (store {hello.Store}); cluster "
                + $"{record.Cluster} knows it with store {expected}. "
                + "It must not vote without its earlier data. Put its data directory back; if that is lost, run "
                + $"'node replace {hello.From}', and start the node again when that is done.");
    }

    /// <summary>
    /// Whether a non-member's hello is a request to join. It is if the sender is not listed in its own plan, if the
    /// sender is a founding node that was later removed, or if joinsIfFormed is set.
    /// </summary>
    private bool IsJoining(FormationRecord record, FormationHello hello) =>
        joinsIfFormed || record.Nodes.Any(node => node.Name == hello.From)
        || !FormationPlan.Decode(hello.Plan).Nodes.Contains(hello.From);

    private void NoteJoining(FormationHello hello)
    {
        var joining = new FormationNode(hello.From, hello.Store);
        if (_joining.Note(joining, host.Now) && host.WhyNotAdmitted(joining) is { } reason)
            Send(hello.From, new FormationDelayed(self, storage.StoreId, hello.Store, reason, IsFinal: false).Encode());
    }

    private void HandleTold(FolderTold told)
    {
        // Only a directory that was admitted once announces itself.
        host.IfKnowsOtherDisk(new FormationNode(told.From, told.Store), () =>
            Send(told.From, new FormationDelayed(self, storage.StoreId, told.Store, "", IsFinal: true).Encode()));
        folders.Receive(told);
    }

    private void HandleDelayed(FormationDelayed delayed)
    {
        if (delayed.About == storage.StoreId && _delay is not { IsFinal: true }) _delay = delayed;
    }

    private void DecideIfComplete()
    {
        if (joins || !host.MayForm) return;
        FormationRecord record;
        lock (_lock)
        {
            if (_record is not null || _recording || plan.Nodes[0] != self) return;
            var nodes = new List<FormationNode>();
            foreach (NodeName node in plan.Nodes)
            {
                if (node == self) nodes.Add(new FormationNode(self, storage.StoreId));
                else if (_heard.TryGetValue(node, out StoreId store)) nodes.Add(new FormationNode(node, store));
                else return;
            }
            _recording = true;
            record = new FormationRecord(new ClusterId(newGuid()), nodes, plan.Groups, plan.Limits);
        }
        _ = RecordAsync(record);
    }

    private void HandleDecided(FormationDecided decided)
    {
        // These describe the sender's disk and do not apply to this node.
        FormationRecord record = FormationRecord.Decode(decided.Record) with { FirstNewGroup = null, IsUnfilled = false };
        lock (_lock)
        {
            if (_record is not null || _recording) return;
            try
            {
                RequireMine(record, $"{decided.From} says the cluster was formed", isHeard: true);
            }
            catch (FormationException e)
            {
                _formed.TrySetException(e);
                return;
            }
            _recording = true;
        }
        _ = RecordAsync(record);
    }

    private void HandleRefused(FormationRefused refused)
    {
        // Ignore refusals from nodes that this node has not asked.
        if (!Asked.Contains(refused.From)) return;
        lock (_lock)
        {
            if (_record is not null)
            {
                FormationLog.RefusedThoughFormed(logger, self, refused.From, refused.Reason);
                return;
            }
        }
        _formed.TrySetException(new FormationException($"{self} cannot join: {refused.From} answered: "
            + $"{refused.Reason}"));
    }

    private async Task RecordAsync(FormationRecord record)
    {
        try
        {
            await storage.WriteFormationAsync(record.Encode());
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            _formed.TrySetException(e);
            return;
        }
        lock (_lock) _record = record;
        FormationLog.Formed(logger, self, record.Cluster, record.Nodes.Count, record.Groups.Count);
        // The node that formed the cluster sends the record to the other founders. A later replacement with the same
        // name must not do so, because some founders may have left the cluster by then.
        if (record.Nodes[0] == new FormationNode(self, storage.StoreId))
        {
            byte[] decided = new FormationDecided(self, storage.StoreId, record.Encode()).Encode();
            foreach (FormationNode peer in record.Nodes)
                if (peer.Name != self) Send(peer.Name, decided);
        }
        _formed.TrySetResult(record);
    }

    private void RequireMine(FormationRecord record, string origin, bool isHeard)
    {
        if (!record.TryGetStore(self, out StoreId store))
            throw new FormationException($"{origin} for the nodes "
                + $"{string.Join(", ", record.Members.Select(n => n.Name))}, and {self} is not one of them.");
        if (store != storage.StoreId)
            throw new FormationException($"{self} has the wrong data directory: it belongs to another node or cluster. "
                + $"Its id is {storage.StoreId}, but {origin} with the id {store} for {self}. Start each node with its "
                + "own directory.");
        bool isOthersPlan = joinsIfFormed && (isHeard || !record.Plan().Nodes.SequenceEqual(plan.Nodes));
        if (!joins && !isOthersPlan && record.Plan().DifferenceTo(plan) is { } difference)
            throw new FormationException($"{origin} with a different configuration: {difference}. A cluster's initial "
                + "settings cannot change; start it with the same nodes, groups and limits.");
    }

    private void SayHello(IEnumerable<NodeName> peers)
    {
        byte[] hello = new FormationHello(self, storage.StoreId, _planBytes).Encode();
        foreach (NodeName peer in peers) Send(peer, hello);
    }

    private void Refuse(NodeName peer, string reason)
    {
        FormationLog.Refusing(logger, self, peer, reason);
        Send(peer, new FormationRefused(self, storage.StoreId, reason).Encode());
    }

    private void Send(NodeName peer, byte[] frame) => _ = network.SendAsync(peer, frame).AsTask();
}

/// <summary>A node that this one waits for.</summary>
/// <param name="Difference">How its configuration differs from this node's. Null if it has not answered yet.</param>
internal readonly record struct WaitedForNode(NodeName Node, string? Difference)
{
    public override string ToString() => Difference is null
        ? Node.ToString()
        : $"{Node} (configured differently: {Difference} here)";
}

internal static partial class FormationLog
{
    [LoggerMessage(1, LogLevel.Debug, "{Node}: formed cluster {Cluster} of {Nodes} nodes and {Groups} groups")]
    public static partial void Formed(ILogger logger, NodeName node, ClusterId cluster, int nodes, int groups);

    [LoggerMessage(2, LogLevel.Warning, "{Node}: refusing {Peer}: {Reason}")]
    public static partial void Refusing(ILogger logger, NodeName node, NodeName peer, string reason);

    [LoggerMessage(3, LogLevel.Warning, "{Node}: a formation frame was dropped: {Reason}")]
    public static partial void FrameRefused(ILogger logger, NodeName node, string reason);

    [LoggerMessage(4, LogLevel.Error, "{Node}: {Peer} does not accept this node: {Reason}")]
    public static partial void RefusedThoughFormed(ILogger logger, NodeName node, NodeName peer, string reason);

    [LoggerMessage(5, LogLevel.Warning, "{Node}: {Peer} is configured differently ({Difference} here): it counts as "
        + "missing. Give all nodes the same configuration")]
    public static partial void Different(ILogger logger, NodeName node, NodeName peer, string difference);
}
