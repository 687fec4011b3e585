using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Manages the cluster from the node that leads the meta group. It receives the nodes' reports, maintains the cluster
/// metadata (the meta group's rows), makes decisions once per interval and sends orders. On other nodes it does
/// nothing. A successor can rebuild all the state it needs from those rows and from the reports of one interval.
/// Thread-safe.
/// </summary>
internal sealed partial class ClusterController(IControlNode node, ControllerOptions options, ILogger logger)
{
    /// <summary>A new controller collects reports for this many intervals before it decides anything.</summary>
    private const int ListeningIntervals = 3;
    private const int RowsPerWrite = 1000;
    private const int KeptDecisions = 50;
    private const string AskedReason = "an administrator asked for it";

    private readonly Lock _lock = new();
    private readonly RunSchedule _runs = new(options.DecisionInterval);
    private readonly Dictionary<GroupId, byte[]?> _askedSplits = [];
    private readonly Dictionary<GroupId, NodeName> _askedTransfers = [];
    private readonly LinkedList<(string Text, TimeSpan At)> _recent = [];
    private readonly HashSet<(FormationNode, string)> _refusals = [];
    private HashSet<string> _lastPass = [];
    private Task<bool> _lastWrite = Task.FromResult(true);
    private ulong _lastRevision;
    private MetaRegistry? _registry;
    private RepairProgress _repair = new();
    private TimeSpan _decidesFrom;
    private TimeSpan _tickedAt;

    /// <summary>The options, with the defaults that suit the cluster as it is now.</summary>
    private PlacementOptions Placement
    {
        get
        {
            int nodes = Math.Max(1, _registry?.Nodes.Values.Count(entry => entry.Row.Intent == NodeIntent.Member) ?? 0);
            PlacementOptions placement = options.Placement.ForNodes(nodes);
            return _registry is not { } registry || !AreAllOnDisk(registry) ? placement
                // A split is for good, so a store whose size is not known yet counts as a large one.
                : registry.Groups.Values.Any(group => group.Report is null) ? placement.OnDisk(long.MaxValue, nodes)
                : placement.OnDisk(registry.Groups.Values.Sum(group => group.Report!.Bytes), nodes);
        }
    }

    /// <summary>
    /// Whether this is the active controller: it has read its rows, and its node still leads the meta group.
    /// </summary>
    public bool IsActive
    {
        get
        {
            lock (_lock) return ActiveRegistry() is not null;
        }
    }

    /// <summary>The nodes that get no further replicas, because their disks are nearly full.</summary>
    public SpaceShortages Shortages { get; init; } = new();

    public LevelKeeper Levels { private get; init; } = new(node, logger);

    /// <summary>Null unless this is the controller, and replicas are being copied.</summary>
    public WorkProgress[]? Work => _repair.Current;

    /// <summary>Exposed for tests.</summary>
    internal MetaRegistry? Registry => _registry;

    public void Tick(TimeSpan now)
    {
        lock (_lock)
        {
            // After a pause, such as a sleep of the machine, the controller no longer knows which nodes are up.
            bool wasAway = now - _tickedAt >= options.Placement.SuspectAfter;
            _tickedAt = now;
            if (_registry is not null && (wasAway || _registry.Controller != node.MetaTerm)) Resign();
            if (node.MetaTerm is null || !_runs.TryBegin(now, isUrgent: _registry is null)) return;
        }
        node.Start(RunAsync);
    }

    /// <summary>Answers a node's report, or redirects the node to the controller.</summary>
    public void Receive(NodeName from, NodeReport report)
    {
        Orders? answer = null;
        lock (_lock)
        {
            if (ActiveRegistry() is { } registry)
            {
                ulong before = registry.Revision;
                // A repeated request must not divide the range that the first one has left.
                foreach (GroupDescriptor told in report.Groups.Select(group => group.Descriptor))
                    if (told.RangeVersion > registry.Groups.GetValueOrDefault(told.Group)?.Descriptor.RangeVersion) _askedSplits.Remove(told.Group);
                if (!registry.Take(from, report, node.Now)) return;
                foreach (FormationNode joining in report.Joining) Join(registry, joining);
                Levels.Raise(registry);
                // A learner that has caught up changes no revision, but the next move waits for its promotion.
                if (registry.Revision != before || report.Groups.Any(HasLearner)) _runs.NoteNews();
                answer = OrdersFor(registry, from, [.. registry.Retirements(from, report.Unready)]);
            }
        }
        if (answer is not null) node.Send(from, answer);
        // A node that is about to become the controller does not answer. The sender will report again.
        else if (node.MetaTerm is null) node.Send(from, new Redirect(node.MetaLeader, node.KnownMeta));
    }

    /// <summary>
    /// Serves an administrator. Answers Unavailable if this is not the active controller, and Busy while it still waits
    /// for reports. In both cases nothing has changed.
    /// </summary>
    public async Task<GroupReply> AdministerAsync(AdministrationRequest request)
    {
        AdministrationAnswer answer;
        Term controller;
        lock (_lock)
        {
            if (ActiveRegistry() is not { } registry) return GroupReply.Of(GroupReplyStatus.Unavailable);
            if (DependsOnNodes(request) && registry.IsListening(node.Now)) return GroupReply.Of(GroupReplyStatus.Busy);
            controller = registry.Controller;
            var administration = new AdministrationServer(
                registry, Placement, node.Now, _askedSplits, _askedTransfers, [.. _recent.Select(one => one.Text)])
            { RecentAges = [.. _recent.Select(one => node.Now - one.At)] };
            if (request is FinishUpgradeRequest { Level: >= FeatureLevel.Floor and var level }
                && registry.IsHeld(node.Now, level)) Levels.Raise(registry, level);
            answer = administration.Serve(request);
            _runs.NoteNews();
        }
        // Answer only when the changes are durable and it is certain that no later controller exists.
        return await WriteAsync(controller) && await IsStillAsync(controller)
            ? new GroupReply(GroupReplyStatus.Answered, AdministrationCodec.Encode(answer), node.Name)
            : GroupReply.Of(GroupReplyStatus.Unknown);
    }

    /// <summary>
    /// Confirms with the meta group that this node is still the controller in the given term. A partitioned controller
    /// would not otherwise notice that it has been replaced and that its state may be stale.
    /// </summary>
    private async Task<bool> IsStillAsync(Term controller)
    {
        if (node.Faults.Has(FaultPoint.ReplacedControllerAnswers)) return true;
        if (!await node.ConfirmMetaAsync()) return false;
        lock (_lock) return ActiveRegistry()?.Controller == controller;
    }

    /// <summary>Whether this node keeps its rows on disk, and knows of no node that keeps them in memory.</summary>
    internal bool AreAllOnDisk(MetaRegistry registry) => node.Engine == StoreEngine.Disk
        && !registry.Nodes.Values.Any(one => one is { Engine: StoreEngine.Memory, Row.Intent: not NodeIntent.Removed });

    private static bool HasLearner(GroupReport group) => group.Descriptor.Replicas.Any(one => one.Role == ReplicaRole.Learner);

    private void EndMove(MetaRegistry registry, GroupId group)
    {
        registry.SetMove(group, null);
        // The next move can begin.
        _runs.NoteNews();
    }

    /// <summary>Whether the request depends on which nodes are up.</summary>
    private static bool DependsOnNodes(AdministrationRequest request) =>
        request is MoveReplicaRequest or TransferLeaderRequest or DrainNodeRequest or RemoveNodeRequest
            or ReplaceNodeRequest or FinishUpgradeRequest;

    /// <summary>
    /// Admits a node to the cluster if possible. Once the admission is durable, the other nodes see it in the cluster
    /// map and notify the new node.
    /// </summary>
    private void Join(MetaRegistry registry, FormationNode joining)
    {
        NodeAdmission admission = Admission(registry);
        if (admission.ReplacesDisk(joining, node.Now))
        {
            registry.SetNode(registry.Nodes[joining.Name].Row with { Intent = NodeIntent.Removed }, node.Now);
            Note($"{joining.Name}: refill it, because it has come back with an empty disk", pass: [],
                LogLevel.Information);
        }
        if (admission.RefusalOf(joining, node.Now) is { } refusal)
        {
            if (_refusals.Add((joining, refusal))) ControlLog.JoinRefused(logger, node.Name, joining.Name, refusal);
            return;
        }
        if (registry.Nodes.TryGetValue(joining.Name, out NodeEntry? known) && known.Row.Store == joining.Store) return;
        registry.SetNode(new NodeRow(joining.Name, joining.Store, "", NodeIntent.Member), node.Now);
        ControlLog.Joined(logger, node.Name, joining.Name, joining.Store);
    }

    private async Task RunAsync()
    {
        try
        {
            if (Interlocked.Exchange(ref _repairs, null) is { } rows) await RepairAsync(rows);
            else if (_registry is null) await TakeOverAsync();
            else await DecideAsync();
            lock (_lock) _runs.NoteSuccess();
        }
        // The cluster keeps working without a controller, but the log must say why it has none.
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            // Log each failure once and back off: most failures here last until an administrator steps in.
            lock (_lock)
            {
                if (_runs.LastFailure != failure.Message) ControlLog.Failed(logger, failure, node.Name, failure.Message);
                _runs.NoteFailure(node.Now, failure.Message);
                Resign();
            }
        }
        finally
        {
            lock (_lock) _runs.End();
        }
    }

    /// <summary>Reads the rows, or writes the initial ones of a new cluster.</summary>
    private async Task TakeOverAsync()
    {
        if (node.MetaTerm is not { } term || await node.ReadRowsAsync() is not { } rows) return;
        var state = new MetaState();
        foreach (KeyValueEntry row in rows) MetaRows.Load(state, row.Key.Span, row.Value.Span);
        lock (_lock)
        {
            if (node.MetaTerm != term) return;
            TimeSpan now = node.Now;
            var registry = new MetaRegistry(term, state, options.Placement, now, _lastRevision + 1, node.Faults)
            {
                Complete = Complete,
                Hold = new FormatHold(options.KeepFormatsFor, state.Hold, Levels.UtcNow, node.Faults),
            };
            if (state.Nodes.Count == 0) registry.Found(node.Formation, options.IsBalanceOn, now);
            _decidesFrom = now + ListeningIntervals * options.ReportInterval;
            _registry = registry;
        }
        ControlLog.TookOver(logger, node.Name, term, rows.Count);
        await WriteAsync(term);
    }

    private async Task DecideAsync()
    {
        var orders = new SortedDictionary<NodeName, List<Decision>>();
        Term controller;
        List<(NodeName To, Outlook Outlook)> outlooks;
        lock (_lock)
        {
            if (ActiveRegistry() is not { } registry) return;
            controller = registry.Controller;
            TimeSpan now = node.Now;
            registry.AdvanceLoads(now);
            if (now >= _decidesFrom || MustHurry(registry)) Decide(registry, now, orders);
            outlooks = MakeOutlooks(registry, now, orders);
        }
        // Write first, so that a later controller knows of every order.
        if (!await WriteAsync(controller)) return;
        lock (_lock) Levels.Tell(ActiveRegistry(), orders);
        foreach ((NodeName to, Outlook outlook) in outlooks) node.Send(to, outlook);
        foreach ((NodeName to, List<Decision> toDo) in orders)
        {
            Orders? message;
            lock (_lock) message = ActiveRegistry() is { } registry ? OrdersFor(registry, to, toDo) : null;
            if (message is not null) node.Send(to, message);
        }
    }

    private void Decide(MetaRegistry registry, TimeSpan now, SortedDictionary<NodeName, List<Decision>> orders)
    {
        var pass = new HashSet<string>();
        AdvanceMerges(registry, now, orders, pass);
        ClusterModel model = registry.Model(now);
        _repair.Note(model, Placement, now);
        Forget(registry, model, now, pass);
        if (MustHurry(registry)) _runs.NoteNews();
        foreach (Decision decision in PlacementController.Decide(model, Placement))
        {
            GroupEntry group = registry.Groups[decision.Group];
            // An administrator's split takes priority.
            if (_askedSplits.ContainsKey(decision.Group) && decision is SplitDecision or TransferDecision) continue;
            if (decision is MergeDecision merge)
            {
                Begin(registry, merge, now, pass);
                continue;
            }
            if (decision is SplitDecision && registry.Splitting(now).Contains(decision.Group)) continue;
            Note(decision.ToString(), pass);
            if (decision is EndMoveDecision) EndMove(registry, decision.Group);
            if (decision is RemoveReplicaDecision { GaveUpOn: { } slow }) registry.GiveUp(decision.Group, slow);
            if (decision is AddLearnerDecision { InsteadOf: var from } add && group.Move is null)
                registry.SetMove(decision.Group, new PlannedMove(from, add.Node, IsAsked: false, add.Reason));
            if (decision is not EndMoveDecision && registry.LeaderOf(group, now) is { } leader)
                Add(orders, leader, decision is SplitDecision planned ? WithChild(registry, planned, now) : decision);
        }
        foreach ((GroupId id, byte[]? key) in _askedSplits.OrderBy(split => split.Key))
        {
            if (!registry.Groups.TryGetValue(id, out GroupEntry? group)) continue;
            if (registry.MergeOf(id) is not null || registry.LeaderOf(group, now) is not { } leader) continue;
            Note($"{id}: split, because {AskedReason}", pass);
            var asked = new SplitDecision(id, group.Descriptor.RangeVersion, key, AskedReason);
            Add(orders, leader, WithChild(registry, asked, now));
        }
        foreach ((GroupId id, NodeName to) in _askedTransfers.OrderBy(transfer => transfer.Key))
        {
            if (!registry.Groups.TryGetValue(id, out GroupEntry? group)) continue;
            if (registry.LeaderOf(group, now) is not { } leader || leader == to) continue;
            var asked = new TransferDecision(id, to, AskedReason);
            Note(asked.ToString(), pass);
            Add(orders, leader, asked);
        }
        // If these orders are lost, the administrator's next retry requests them again.
        _askedSplits.Clear();
        _askedTransfers.Clear();
        _lastPass = pass;
    }

    /// <summary>Reserves the id of the group that a split creates.</summary>
    private static SplitDecision WithChild(MetaRegistry registry, SplitDecision split, TimeSpan now)
    {
        GroupId child = registry.TakeGroupId();
        registry.NoteSplit(split.Group, child, now);
        registry.Boundaries.RemoveUnused(registry.NextGroup, registry.Groups.ContainsKey);
        // Below the floor, a silo that is too old may run. Its controller would refuse a row of a boundary for size.
        if (split.Cause == SplitCause.Load || (split.Cause == SplitCause.Size && registry.Level >= FeatureLevel.Floor))
            registry.Boundaries.Add(child, new Boundary(split.Cause, split.Key ?? []));
        return split with { Child = child };
    }

    private static void Add(SortedDictionary<NodeName, List<Decision>> orders, NodeName to, Decision order)
    {
        if (!orders.TryGetValue(to, out List<Decision>? list)) orders[to] = list = [];
        list.Add(order);
    }

    /// <summary>Logs a decision, unless the previous pass made the same one.</summary>
    /// <param name="level">A failure moves every group of a node, so decisions on single groups are for debugging.</param>
    private void Note(string decision, HashSet<string> pass, LogLevel level = LogLevel.Debug)
    {
        pass.Add(decision);
        if (_lastPass.Contains(decision)) return;
        ControlLog.Decided(logger, level, node.Name, decision);
        _recent.AddFirst((decision, node.Now));
        if (_recent.Count > KeptDecisions) _recent.RemoveLast();
    }

    /// <summary>
    /// Writes the pending row changes and waits for earlier writes. If the outcome is unknown, it resigns and returns
    /// false; the next controller reads the rows again.
    /// </summary>
    private async Task<bool> WriteAsync(Term controller)
    {
        Task<bool> writing;
        MetaRegistry? registry;
        ulong revision;
        lock (_lock)
        {
            registry = ActiveRegistry();
            if (registry is null || registry.Controller != controller) return false;
            revision = registry.Revision;
            IReadOnlyList<WriteOperation> rows = registry.TakeUnwritten();
            var parts = new List<Task<bool>>();
            // Propose under the lock, so that the rows are applied in the order of the changes.
            for (int start = 0; start < rows.Count; start += RowsPerWrite)
                parts.Add(node.WriteRowsAsync([.. rows.Skip(start).Take(RowsPerWrite)]));
            _lastWrite = writing = AllAsync(_lastWrite, parts);
        }
        bool written = await writing;
        lock (_lock)
        {
            if (written) registry.MakeDurable(revision);
            else if (_registry?.Controller == controller) Resign();
        }
        return written;
    }

    private static async Task<bool> AllAsync(Task<bool> before, List<Task<bool>> parts)
    {
        bool all = await before;
        foreach (Task<bool> part in parts) all &= await part;
        return all;
    }

    private Orders OrdersFor(MetaRegistry registry, NodeName to, IReadOnlyList<Decision> toDo)
    {
        NodeEntry entry = registry.Nodes[to];
        ulong since = entry.Map.Controller == registry.Controller ? entry.Map.Number : 0;
        ulong taken = entry.IsComplete ? entry.Number : 0;
        return new Orders(registry.Controller, entry.Boot, taken, since, registry.Durable.Revision,
            registry.Durable.NodesSince(since), registry.Durable.GroupsSince(since), toDo)
        {
            Merged = registry.Durable.MergedSince(since),
            NextGroup = registry.NextGroup,
            Level = registry.LevelToTell(node.Now),
        };
    }

    private MetaRegistry? ActiveRegistry() =>
        _registry is { } registry && registry.Controller == node.MetaTerm ? registry : null;

    private void Resign()
    {
        _lastRevision = Math.Max(_lastRevision, _registry?.Revision ?? 0);
        _lastWrite = Task.FromResult(true);
        (_registry, _repair) = (null, new());
        _askedSplits.Clear();
        _askedTransfers.Clear();
        _lastPass = [];
        Levels.Reset();
        _refusals.Clear();
        _repairs = null;
    }
}
