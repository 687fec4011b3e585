using System.ComponentModel;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Brings a node into its cluster. Nodes that belong to no cluster say hello to each other with their plans. The node
/// whose name sorts first waits until all others have said hello with the same plan. Then it writes the formation
/// record to its disk and sends it to the others, which write it to theirs. A node that comes later gets the record
/// from any other. It is refused if the record names another disk for it.
/// </summary>
/// <remarks>
/// A node with a different plan counts as missing. The majority wins: a node gives up if another plan is held by most
/// of the nodes that this other plan names. Half of them are enough if they include that plan's first node and the
/// node's own plan can no longer get a majority. Otherwise it waits for the node with the different plan. A node that
/// joins an existing cluster has no plan of its own. It takes the record that it is sent, which happens once the
/// cluster counts it as a member. With <paramref name="joinsIfFormed"/>, plans matter only until the cluster has
/// formed; after that, a node joins whatever its plan says.
/// </remarks>
/// <param name="wasReplaced">
/// Says whether a member that comes with another disk was replaced by an administrator, so that it may have that disk.
/// Returns null while the controller is being asked; the node will say hello again.
/// </param>
internal sealed class ClusterFormation(
    NodeName self, FormationPlan plan, bool joins, bool joinsIfFormed, INodeStorage storage, INetwork network,
    Func<Guid> newGuid, Func<FormationNode, bool?> wasReplaced, FolderGuard folders, ILogger logger)
{
    private const int MaxJoining = 1000;

    private static readonly TimeSpan HelloInterval = TimeSpan.FromMilliseconds(200);

    private readonly byte[] _planBytes = plan.Encode();
    private readonly Lock _lock = new();
    private readonly Dictionary<NodeName, StoreId> _heard = [];
    private readonly SortedDictionary<NodeName, (FormationPlan Plan, string Difference)> _different = [];
    private readonly TaskCompletionSource<FormationRecord> _formed =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SortedDictionary<NodeName, StoreId> _joining = [];
    private FormationRecord? _record;
    private bool _recording;
    private TimeSpan _nextHello;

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

    /// <summary>Nodes that want to join, each with the store that it named last.</summary>
    public IReadOnlyList<FormationNode> Joining
    {
        get
        {
            lock (_lock) return [.. _joining.Select(joining => new FormationNode(joining.Key, joining.Value))];
        }
    }

    /// <summary>The cluster's members have changed.</summary>
    public void Update(FormationRecord record)
    {
        lock (_lock)
        {
            _record = record;
            foreach (FormationNode member in record.Members) _joining.Remove(member.Name);
        }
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
        SayHello(plan.Nodes.Where(peer => peer != self));
    }

    /// <summary>Takes a formation frame; a damaged one is logged and dropped.</summary>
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
                case FolderTold told: folders.Receive(told); break;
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
        if (!theirs.Nodes.Contains(hello.From))
            throw new FormationException($"{hello.From} says hello with a plan for {string.Join(", ", theirs.Nodes)} "
                + "only.");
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
        // Half of the nodes decide only if this node's own plan cannot get a majority any more.
        bool decides = 2 * holders.Length > theirs.Nodes.Count
            || (2 * holders.Length == theirs.Nodes.Count && holders.Contains(theirs.Nodes[0]) && !mayStillAgree);
        // Nodes that are not in this node's plan cannot make it give up.
        if (!decides || !holders.Any(plan.Nodes.Contains)) return;
        // The others learn from this hello why the node is missing. It may not have said hello before.
        SayHello(plan.Nodes.Where(node => node != self));
        _formed.TrySetException(new FormationException($"{self} is configured differently from "
            + $"{string.Join(", ", holders)}: "
            + $"{plan.DifferenceTo(theirs)}. Give all nodes the same configuration and start this one again."));
    }

    private void AnswerLateNode(FormationRecord record, FormationHello hello)
    {
        if (!record.TryGetStore(hello.From, out StoreId expected) && IsJoining(record, hello)) NoteJoining(hello);
        else if (!record.TryGetStore(hello.From, out expected))
            Refuse(hello.From, $"{hello.From} is not one of cluster {record.Cluster}, which has "
                + $"{string.Join(", ", record.Members.Select(n => n.Name))}.");
        else if (expected != hello.Store) AnswerWithAnotherDisk(record, hello, expected);
        else Send(hello.From, new FormationDecided(self, storage.StoreId, record.Encode()).Encode());
    }

    private void AnswerWithAnotherDisk(FormationRecord record, FormationHello hello, StoreId expected)
    {
        bool? mayJoin = wasReplaced(new FormationNode(hello.From, hello.Store));
        if (mayJoin == true) NoteJoining(hello);
        if (mayJoin == false)
            Refuse(hello.From, $"{hello.From} has an empty or foreign data directory (store {hello.Store}); cluster "
                + $"{record.Cluster} knows it with store {expected}. "
                + "It must not vote as if it had not lost its disk. Put its data directory back; if that is lost, say "
                + $"'node replace {hello.From}' to the cluster and start it again when that is done.");
    }

    /// <summary>
    /// Whether a non-member wants to join. That is so if its own plan does not name it, if it is a founding node that
    /// was later removed, or if plans no longer matter.
    /// </summary>
    private bool IsJoining(FormationRecord record, FormationHello hello) =>
        joinsIfFormed || record.Nodes.Any(node => node.Name == hello.From)
        || !FormationPlan.Decode(hello.Plan).Nodes.Contains(hello.From);

    private void NoteJoining(FormationHello hello)
    {
        lock (_lock)
        {
            // A node that keeps changing its name must not fill the memory.
            if (_joining.Count < MaxJoining || _joining.ContainsKey(hello.From)) _joining[hello.From] = hello.Store;
        }
    }

    private void DecideIfComplete()
    {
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
        // The first new group is a fact about the node that sent the record, not about this one.
        FormationRecord record = FormationRecord.Decode(decided.Record) with { FirstNewGroup = null };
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
        // Only the nodes of its plan can refuse a node.
        if (!plan.Nodes.Contains(refused.From)) return;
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
        // The node that formed the cluster tells the others. Its replacement must not, because some may have left
        // since.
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
            throw new FormationException($"{origin} with store {store} for {self}, but its data directory is store "
                + $"{storage.StoreId}: it belongs to another node or cluster. Give each node its own directory back.");
        if (!joins && !(isHeard && joinsIfFormed) && record.Plan().DifferenceTo(plan) is { } difference)
            throw new FormationException($"{origin} with a different configuration: {difference}. What a cluster was "
                + "formed with cannot change; start it with the same nodes, groups and limits.");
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
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct WaitedForNode(NodeName Node, string? Difference)
{
    public override string ToString() => Difference is null
        ? Node.ToString()
        : $"{Node} (configured differently: {Difference} here)";
}

internal static partial class FormationLog
{
    [LoggerMessage(1, LogLevel.Information, "{Node}: formed cluster {Cluster} of {Nodes} nodes and {Groups} groups")]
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
