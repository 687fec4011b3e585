using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Connects a node's replicas to its agent and its controller. The controller is active only while the node leads the
/// meta group. Thread-safe.
/// </summary>
internal sealed partial class NodeControl : IControlNode, IMergeNode
{
    private const int MaxFramesOnTheirWay = 4;
    private const int MaxStepFramesOnTheirWay = 64;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RecordAgainAfter = TimeSpan.FromSeconds(1);

    private readonly StoreNode _host;
    private readonly StoreNodeOptions _options;
    private readonly BoundedSender _sender;

    // Transaction steps and repair messages have their own sender, so that they never crowd out a report.
    private readonly BoundedSender _stepSender;
    private readonly TransactionResolver _resolver;
    private readonly MergeCourier _courier;
    private readonly Lock _lock = new();

    // The cluster map as this node last received it.
    private readonly SortedDictionary<NodeName, NodeRow> _nodes = [];
    private readonly SortedDictionary<GroupId, GroupDescriptor> _groups = [];

    // Groups that were merged away.
    private readonly HashSet<GroupId> _merged = [];

    // The cluster's nodes; null until the controller or a newcomer has told of them. One task at a time records them, and
    // retries after a failure.
    private FormationNode[]? _members;

    // AgainAt is null unless the last attempt has failed.
    private (bool IsRunning, TimeSpan? AgainAt) _recording;

    /// <param name="wasMember">Whether the node was part of its cluster before this start.</param>
    public NodeControl(StoreNode host, StoreNodeOptions options, ControllerOptions controller, ulong boot, bool wasMember)
    {
        _host = host;
        _options = options;
        _sender = new BoundedSender(host.Network, MaxFramesOnTheirWay);
        _stepSender = new BoundedSender(host.Network, MaxStepFramesOnTheirWay);
        _resolver = new TransactionResolver(host, this, options.Time);
        ILogger events = options.LogsClusterEvents ? options.Logger : NullLogger.Instance;
        Controller = new ClusterController(this, controller, options.Logger)
        {
            Shortages = host.Space.Shortages,
            Levels = new LevelKeeper(this, events) { UtcNow = options.Time.GetUtcNow },
            Notices = controller.SelfRepair is { } repair
                ? new NoticeBoard(host.Name, controller, repair, host.Liveness, options.Signs, options.Faults) { FirstMembers = host.Formation.Members }
                : null,
        };
        LifeCycle = controller.SelfRepair is null ? null : new NodeLifeCycle(host, this, controller);
        Agent = new NodeAgent(this, controller, options.Logger, boot);
        _courier = new MergeCourier(this);
        Strain = options.WatchesStrain ? new NodeStrain(host, this, events) : null;
        Returning = new ReturningNodes(Agent, FindNode);
        Story = !options.LogsClusterEvents && !options.IsMeasured ? null : new ClusterStory(host, controller, events,
            Controller.Notices, node => FindNode(node) is null or { Intent: NodeIntent.Member }, wasMember, options.Time);
    }

    public ClusterController Controller { get; }

    public NodeAgent Agent { get; }

    public ReturningNodes Returning { get; }

    /// <summary>Null unless <see cref="ControllerOptions.SelfRepair"/> is set.</summary>
    public NodeLifeCycle? LifeCycle { get; }

    /// <summary>Null if the node neither logs the cluster's events nor has metrics.</summary>
    public ClusterStory? Story { get; }

    /// <summary>Null unless <see cref="StoreNodeOptions.WatchesStrain"/> is set.</summary>
    public NodeStrain? Strain { get; }

    public NodeName Name => _host.Name;

    public string Zone => _options.Zone;

    public FormationRecord Formation => _host.Formation;

    public FaultPoints Faults => _host.Faults;

    public TimeSpan Now => _host.Now;

    public StoreEngine Engine => _host.States.Engine is null ? StoreEngine.Memory : StoreEngine.Disk;

    public Term? MetaTerm => Own is { Report: { } report } ? report.Term : null;

    public GroupDescriptor? Meta => Own is { Descriptor: { IsUnknown: false } descriptor } ? descriptor : null;

    public GroupDescriptor KnownMeta => Agent.Meta;

    public NodeName? MetaLeader => Own?.Leader;

    private Replica? Own => _host.Find(GroupId.Meta) is { StopReason: null } replica ? replica : null;

    public void Tick(TimeSpan now)
    {
        Controller.Tick(now);
        Agent.Tick(now);
        _courier.Tick(now);
        LifeCycle?.Tick(now);
        Story?.Tick(now);
        Strain?.Tick(now);
        _host.MissedJoins.Tick(this, now);
        RecordIfNews();
    }

    public bool IsSlow(NodeName node) => _host.Liveness.Strained.IsSlow(node);

    public void NoteGroupChanged() => Agent.NoteChange();

    /// <inheritdoc cref="IReplicaHost.ResolveAsync"/>
    public Task ResolveAsync(OpenTransaction[] overdue, StoreLimits limits) =>
        RunAndLogAsync(() => _resolver.ResolveAsync(overdue, limits));

    /// <summary>Serves an administrator's request. Never throws.</summary>
    public async Task<GroupReply> AdministerAsync(Replica asked, GroupRequest request)
    {
        if (asked.Group != GroupId.Meta
            || !AdministrationCodec.TryDecodeRequest(request.Batch.Span, out AdministrationRequest decoded))
            return GroupReply.Of(GroupReplyStatus.Malformed);
        if (decoded is RecoverRequest recover) return await _host.RecoverAsync(recover);
        GroupReply reply = await Controller.AdministerAsync(decoded);
        if (reply.Status != GroupReplyStatus.Unavailable) return reply;
        if (asked.Leader is not { } leader) return reply;
        // If this node leads the meta group, answer Busy: its controller starts once it has read the group's rows.
        return leader == Name
            ? GroupReply.Of(GroupReplyStatus.Busy)
            : GroupReply.Of(GroupReplyStatus.NotLeader, leader);
    }

    public async Task<IReadOnlyList<KeyValueEntry>?> ReadRowsAsync()
    {
        var rows = new List<KeyValueEntry>();
        foreach (ColumnFamily family in new[] { ColumnFamily.Default, MetaRows.HiddenFamily, MetaRows.LoadFamily })
        {
            for (byte[]? start = []; start is not null;)
            {
                if (Own is not { } replica || await ReadPageAsync(replica, family, start, limit: 0) is not { } page)
                    return null;
                rows.AddRange(page.Rows);
                start = page.HasMore ? KeyRange.NextKey(rows[^1].Key.Span) : null;
            }
        }
        return rows;
    }

    public async Task<bool> ConfirmMetaAsync()
    {
        if (MetaTerm is not { } term || Own is not { } replica) return false;
        // Check the term again: a deposed leader can still read, by asking the new leader.
        return await ReadPageAsync(replica, ColumnFamily.Default, [], limit: 1) is not null && MetaTerm == term;
    }

    private async Task<OperationAnswer?> ReadPageAsync(Replica replica, ColumnFamily family, byte[] start, int limit)
    {
        var read = new ReadBatchWriter();
        read.AddScan(family, start, [], limit, reverse: false);
        GroupReply reply = await Attempt.WithinAsync(
            replica.ExecuteAsync(new GroupRequest(RequestKind.LinearizableRead, read.ToArray())), Patience,
            _options.Time);
        if (reply.Status != GroupReplyStatus.Answered) return null;
        OperationAnswer page = OperationAnswer.ReadAll(reply.Answers.Span)[0];
        return page.Status == AnswerStatus.Page ? page : null;
    }

    public async Task<bool> WriteRowsAsync(IReadOnlyList<WriteOperation> rows)
    {
        if (Own is not { } replica) return false;
        var commands = new CommandBatchWriter();
        commands.AddUnsessioned(Operation.Batch(rows));
        GroupReply reply =
            await Attempt.WithinAsync(replica.WriteOwnAsync(commands.ToArray()), Patience, _options.Time);
        return reply.Status == GroupReplyStatus.Answered
            && OperationAnswer.ReadAll(reply.Answers.Span)[0].Status == AnswerStatus.Ok;
    }

    public void Send(NodeName to, ControlMessage message)
    {
        if (to == Name)
        {
            Start(() =>
            {
                Take(Name, message);
                return Task.CompletedTask;
            });
            return;
        }
        if (_host.Directory.StoreOf(to) is { } store) Send(to, store, message);
        if (message is NodeReport report) ReportToIntroduced(to, report);
    }

    private void Send(NodeName to, StoreId store, ControlMessage message)
    {
        var header = new FrameHeader(Formation.Cluster, _host.Storage.StoreId, store);
        byte[] frame = ControlFrame.Encode(header, message);
        bool isSideTraffic = message is StepsCall or StepsReply or SpaceNotice or RecoveryMessage
            or NodeNotice or Outlook or Newcomer or StrainNotice or Probe or ProbeEcho;
        (isSideTraffic ? _stepSender : _sender).TrySend(to, frame);
    }

    public void Start(Func<Task> work) => _ = Task.Factory.StartNew(() => RunAndLogAsync(work),
        CancellationToken.None, TaskCreationOptions.DenyChildAttach, _options.Scheduler);

    /// <summary>Runs background work and logs its failure, which no caller would see.</summary>
    private async Task RunAndLogAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            ControlLog.WorkFailed(_options.Logger, failure, Name, failure.Message);
        }
    }

    public IReadOnlyList<GroupReport> LedGroups()
    {
        var led = new List<GroupReport>();
        foreach (Replica replica in _host.Replicas)
            if (replica.Report is { } report) led.Add(report);
        return led;
    }

    public IReadOnlyList<ReplicaSighting> UnreadyReplicas()
    {
        var found = new List<ReplicaSighting>();
        foreach (Replica replica in _host.Replicas)
        {
            // Report every replica of a merged group, even a silent one.
            bool isOfMerged;
            lock (_lock) isOfMerged = _merged.Contains(replica.Group);
            // A replica that waits for its first snapshot may already have been removed from its group.
            bool isUnready = replica.StopReason is null
                ? replica.Leader is null || replica.IsFarBehind
                : replica.Phase == ReplicaPhase.Failed;
            if (isUnready || isOfMerged)
                found.Add(new ReplicaSighting(replica.Group, replica.Id, replica.Descriptor.ConfigVersion));
        }
        return found;
    }

    public IReadOnlyList<FormationNode> Joining() => _host.Joining;

    public IReadOnlyList<MergeTrouble> MergeTroubles() => _courier.Troubles;

    public async Task<string> ObeyAsync(Decision order)
    {
        if (order is RetireDecision retire)
        {
            if (_host.FindOwn(retire.Group)?.Id != retire.Replica) return "it is not here";
            // A replica that is not open gets the order again once it is.
            if (_host.Find(retire.Group) is not { } told || told.Id != retire.Replica) return "it is not open";
            told.LeaveFor("the controller ordered its removal");
            return "it goes";
        }
        if (_host.Find(order.Group) is not { StopReason: null, Report: { } report } leader)
            return "this node does not lead the group";
        if (order is FreezeDecision freeze) return await _courier.ObeyAsync(freeze);
        if (order is AbandonDecision abandon) return Describe(await leader.AbandonAsync(abandon.Merge));
        if (order is ThawDecision thaw) return Describe(await leader.ThawAsync(thaw.Merge));
        GroupDescriptor group = report.Descriptor;
        switch (order)
        {
            case AddLearnerDecision add when add.ConfigVersion == group.ConfigVersion:
                var id = new ReplicaId(group.HighestReplica.Value + 1);
                return await ChangeAsync(leader, new MembershipChange { Add = [new Member(id, add.Node)] });
            case PromoteDecision promote when promote.ConfigVersion == group.ConfigVersion:
                return await ChangeAsync(leader, new MembershipChange
                {
                    Promote = [promote.Learner],
                    Remove = promote.Removed.IsNone ? [] : [promote.Removed],
                });
            case RemoveReplicaDecision remove when remove.ConfigVersion == group.ConfigVersion:
                return await ChangeAsync(leader, new MembershipChange { Remove = [remove.Replica] });
            case SplitDecision split when split.RangeVersion == group.RangeVersion:
                // Without the explicit type, null would convert to an empty key.
                ReadOnlyMemory<byte>? key = split.Key is { } given ? given : default(ReadOnlyMemory<byte>?);
                SplitAnswer answer = await leader.SplitAsync(key, split.Child, split.RangeVersion);
                return answer.Reason is { } reason ? $"{answer.Status}: {reason}" : answer.Status.ToString();
            case TransferDecision transfer: return (await leader.TransferLeadershipAsync(transfer.To)).ToString();
            default: return $"the order does not match the version of {group}";
        }
    }

    public int KnownLevel => _options.LevelToReport(_host.Ranges.Level);

    public void LearnLevel(int level) => _host.LearnLevel(level);

    public void Learn(Orders orders, bool isWhole)
    {
        FormationNode[] members;
        lock (_lock)
        {
            // A complete map replaces the local copy. Anything missing from it was never stored durably.
            if (isWhole)
            {
                _nodes.Clear();
                _groups.Clear();
                _merged.Clear();
            }
            foreach (NodeRow node in orders.Nodes) _nodes[node.Name] = node;
            foreach (GroupDescriptor group in orders.Groups) _groups[group.Group] = group;
            foreach (MergedGroup gone in orders.Merged)
            {
                _merged.Add(gone.Group);
                _groups.Remove(gone.Group);
            }
            // A removed node stays a member until it has no replicas, so that it can hand over leadership.
            var used = _groups.Values.SelectMany(group => group.Replicas).Select(replica => replica.Node).ToHashSet();
            members =
            [
                .. _nodes.Values.Where(node => node.Intent != NodeIntent.Removed || used.Contains(node.Name))
                    .Select(node => new FormationNode(node.Name, node.Store)),
            ];
        }
        foreach (GroupDescriptor group in orders.Groups) _host.Learn(group);
        bool isMember = members.Contains(new FormationNode(Name, _host.Storage.StoreId));
        lock (_lock)
        {
            if (isMember) _members = members;
            else if (FindRemoved(_host.Storage.StoreId) is { Name: var name } && name == Name) NoteDismissed(Name);
        }
        RecordIfNews();
        if (isMember && isWhole) Start(() => RuleOutAsync(orders));
    }

    private async Task RuleOutAsync(Orders map)
    {
        try
        {
            await _host.RuleOutEarlierReplicasAsync(map.Groups, map.Merged, map.NextGroup);
        }
        // The storage failed or the node is stopping. Both are reported elsewhere.
        catch (Exception failure) when (failure is IOException or InvalidOperationException)
        {
            ControlLog.NotRecorded(_options.Logger, failure, Name, failure.Message);
        }
    }

    private NodeRow? FindNode(NodeName name)
    {
        lock (_lock) return _nodes.GetValueOrDefault(name);
    }

    /// <summary>The removed node that owned a store; null if there is none.</summary>
    public NodeRow? FindRemoved(StoreId store)
    {
        lock (_lock)
            return _nodes.Values.FirstOrDefault(node => node.Store == store && node.Intent == NodeIntent.Removed);
    }

    public void NoteDismissed(NodeName from)
    {
        if (_host.Dismiss()) ControlLog.Dismissed(_options.Logger, Name, from);
    }

    /// <summary>
    /// Tells a removed node of its removal. It cannot find out otherwise, since its other messages are ignored.
    /// </summary>
    public void TakeFromRemoved(NodeRow removed, ControlMessage message)
    {
        if (message is not NodeReport report) return;
        RetireDecision[] toDo;
        lock (_lock)
        {
            toDo =
            [
                .. Retirements.Among(report.Unready, removed.Name, group => _groups.GetValueOrDefault(group),
                    _merged.Contains),
            ];
        }
        Send(removed.Name, removed.Store, new Dismissal(toDo));
    }

    /// <summary>
    /// Durably records the cluster's nodes and the meta group's location if they changed, one write at a time.
    /// </summary>
    private void RecordIfNews()
    {
        // Read this outside the lock. The agent calls here while holding its own lock, so the reverse order could
        // deadlock.
        GroupDescriptor meta = Agent.Meta;
        lock (_lock)
        {
            if (_recording.IsRunning || Now < _recording.AgainAt || !IsNews(meta)) return;
            _recording.IsRunning = true;
        }
        Start(RecordAsync);
    }

    // The caller holds the lock.
    private bool IsNews(GroupDescriptor meta) => _recording.AgainAt is not null
        || meta.ConfigVersion > (Formation.Meta?.ConfigVersion ?? 1)
        || (_members is { } members && !WithoutExpelled(members).SequenceEqual(_host.Directory.Nodes));

    private IEnumerable<FormationNode> WithoutExpelled(FormationNode[] nodes) =>
        Formation.Expelled.Count == 0 ? nodes : nodes.Except(Formation.Expelled);

    private async Task RecordAsync()
    {
        while (true)
        {
            IReadOnlyList<FormationNode> members;
            GroupDescriptor meta = Agent.Meta;
            lock (_lock)
            {
                _recording.IsRunning = IsNews(meta);
                if (!_recording.IsRunning) return;
                members = _members ?? _host.Directory.Nodes;
            }
            try
            {
                await _host.RecordClusterAsync(members, meta.ConfigVersion > 1 ? meta : null);
                lock (_lock) _recording.AgainAt = null;
            }
            // A failed storage or a stopping node is reported elsewhere. In any other case the write is retried.
            catch (Exception failure) when (failure is IOException or InvalidOperationException)
            {
                ControlLog.NotRecorded(_options.Logger, failure, Name, failure.Message);
                lock (_lock)
                {
                    _recording.IsRunning = false;
                    _recording.AgainAt = Now + RecordAgainAfter;
                }
                return;
            }
        }
    }

    private static async Task<string> ChangeAsync(Replica leader, MembershipChange change)
    {
        MembershipAnswer answer = await leader.ChangeMembershipAsync(change);
        return answer.Problem is { } problem ? $"{answer.Outcome}: {problem}" : answer.Outcome.ToString();
    }

    /// <param name="from">The sender, which the caller has verified.</param>
    public void Take(NodeName from, ControlMessage message)
    {
        switch (message)
        {
            case NodeReport report: TakeReport(from, report); break;
            case Introduction introduction: _introduced = introduction.Nodes; break;
            case Orders orders: Agent.Receive(from, orders); break;
            case Redirect redirect: Agent.Receive(from, redirect); break;
            case MergePart part: Start(() => AbsorbAsync(from, part)); break;
            case MergeChanges changes: _host.Find(changes.Target)?.KeepMergedChanges(changes.Merge, changes.Content); break;
            case MergeReply reply: _courier.Receive(reply); break;
            case StepsCall call: Start(() => _resolver.ServeAsync(from, call)); break;
            case StepsReply reply: _resolver.Receive(reply); break;
            case Dismissal dismissal: Agent.Receive(from, dismissal); break;
            case SpaceNotice notice: _host.Space.Shortages.Note(from, notice.State, Now); break;
            case NodeNotice notice: Controller.Receive(from, notice); break;
            case StrainNotice notice: _host.Liveness.Strained.Note(from, notice.IsBusy, notice.IsSlow, Now); break;
            case Probe probe: Strain?.Probes.Receive(from, probe); break;
            case ProbeEcho echo: Strain?.Probes.Receive(from, echo); break;
            case Outlook outlook: LifeCycle?.Receive(outlook); break;
            case RecoveryMessage recovery: Start(() => _host.Recovery.TakeAsync(from, recovery)); break;
        }
    }
}
