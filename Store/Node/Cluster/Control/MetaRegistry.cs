using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The controller's state: the meta group's rows, and the nodes' reports, which are not stored. Row changes are
/// collected until they are written. Not thread-safe.
/// </summary>
internal sealed partial class MetaRegistry
{
    private static readonly TimeSpan SplitPatience = TimeSpan.FromSeconds(5);

    private readonly SortedDictionary<NodeName, NodeEntry> _nodes = [];
    private readonly GroupTable _groups;
    private readonly List<WriteOperation> _unwritten = [];
    private readonly Dictionary<GroupId, (GroupId Parent, TimeSpan At)> _splitting = [];
    private readonly PlacementOptions _options;
    private readonly FaultPoints _faults;

    /// <param name="revision">Higher than any revision that this controller has published before.</param>
    public MetaRegistry(Term controller, MetaState state, PlacementOptions options, TimeSpan now, ulong revision = 1,
        FaultPoints faults = default)
    {
        Controller = controller;
        _options = options;
        _faults = faults;
        _groups = new GroupTable { Boundaries = new Boundaries(state.Boundaries, _unwritten) };
        NextGroup = state.NextGroup;
        IsBalanceOn = state.IsBalanceOn;
        Revision = revision;
        Durable = new DurableMap(state, revision);
        foreach (NodeRow row in state.Nodes.Values) _nodes[row.Name] = new NodeEntry(row, now);
        foreach (GroupDescriptor group in state.Groups.Values)
        {
            _groups.Set(new GroupEntry(group) { ChangedAt = now }, group);
            NoteLearner(Groups[group.Group], now);
        }
        foreach ((GroupId child, GroupId parent) in state.Splits)
        {
            _splitting[child] = (parent, now);
            // With a gap, the parent may have been split already, and must not count again.
            if (!Groups.ContainsKey(child) && CoversAllKeys()) Groups.GetValueOrDefault(parent)?.SplitOrderedAt = now;
        }
        foreach ((GroupId group, PlannedMove move) in state.Moves)
            if (Groups.TryGetValue(group, out GroupEntry? entry)) entry.Move = move;
        LoadMerges(state);
        Level = state.Level;
    }

    public Term Controller { get; }

    /// <summary>Adds to a node of the model what the controller knows beside its rows and reports.</summary>
    public Func<ModelNode, TimeSpan, ModelNode> Complete { private get; init; } = static (node, _) => node;

    public ulong Revision { get; private set; }

    /// <summary>The durable view of the cluster map, which is safe to send to nodes.</summary>
    public DurableMap Durable { get; }

    public bool IsBalanceOn { get; private set; }

    public uint NextGroup { get; private set; }

    /// <summary>How many group reports were ignored because the controller had newer information.</summary>
    public long StaleReports { get; private set; }

    public IReadOnlyDictionary<NodeName, NodeEntry> Nodes => _nodes;

    public IReadOnlyDictionary<GroupId, GroupEntry> Groups => _groups.Entries;

    public Boundaries Boundaries => _groups.Boundaries;

    /// <inheritdoc cref="GroupTable.AdvanceLoads"/>
    public void AdvanceLoads(TimeSpan now) => _groups.AdvanceLoads(
        now, entry => now - entry.ReportedAt >= _options.SuspectAfter && LeaderOf(entry, now) is null);

    /// <summary>Adds the initial rows of a new cluster.</summary>
    public void Found(FormationRecord formation, bool isBalanceOn, TimeSpan now)
    {
        foreach (FormationNode node in formation.Nodes)
            SetNode(new NodeRow(node.Name, node.Store, "", NodeIntent.Member), now);
        foreach (GroupDescriptor group in formation.Groups)
            SetGroup(new GroupEntry(group) { ChangedAt = now }, group);
        GroupDescriptor meta = MetaGroup.FormedBy(formation);
        SetGroup(new GroupEntry(meta), meta);
        SetBalance(isBalanceOn);
        _unwritten.Add(MetaRows.Put(Hold.Waive()));
    }

    /// <summary>Adds a node or changes its row.</summary>
    public void SetNode(NodeRow row, TimeSpan now)
    {
        if (!_nodes.TryGetValue(row.Name, out NodeEntry? entry)) _nodes[row.Name] = entry = new NodeEntry(row, now);
        if (entry.Row.Store != row.Store) entry.ReturnedAt = entry.HeardAt = now;
        entry.Row = row;
        Durable.Stage(++Revision, row);
        _unwritten.Add(MetaRows.Put(row));
    }

    public RollCall FindOrBeginRollCall(NodeName node, TimeSpan now)
    {
        NodeEntry entry = _nodes[node];
        if (entry.RollCall is { } begun && begun.Boot == entry.Boot) return begun;
        return entry.RollCall = new RollCall(entry.Boot, new MapRevision(Controller, ++Revision), now + _options.SuspectAfter);
    }

    public void SetBalance(bool isOn)
    {
        IsBalanceOn = isOn;
        _unwritten.Add(MetaRows.PutBalance(isOn));
    }

    public void SetMove(GroupId group, PlannedMove? move)
    {
        Groups[group].Move = move;
        _unwritten.Add(move is null ? MetaRows.DeleteMove(group) : MetaRows.Put(group, move));
    }

    /// <summary>Gives up on a group's learner. The next learner goes to another node if possible.</summary>
    public void GiveUp(GroupId group, NodeName node)
    {
        Groups[group].GaveUpOn = node;
        if (Groups[group].Move is not null) SetMove(group, null);
    }

    /// <summary>Allocates a group id that has never been used.</summary>
    public GroupId TakeGroupId()
    {
        var taken = new GroupId(NextGroup);
        NextGroup++;
        _unwritten.Add(MetaRows.PutNextGroup(NextGroup));
        return taken;
    }

    /// <summary>
    /// Records that a split was ordered, in a row that the next controller can read. The split counts as in progress
    /// until the new group reports, or until a timeout if the order was lost or refused.
    /// </summary>
    public void NoteSplit(GroupId parent, GroupId child, TimeSpan now)
    {
        _splitting[child] = (parent, now);
        Groups[parent].SplitOrderedAt ??= now;
        _unwritten.Add(MetaRows.PutSplit(child, parent));
    }

    /// <summary>The groups that are being split.</summary>
    public IReadOnlyCollection<GroupId> Splitting(TimeSpan now)
    {
        foreach ((GroupId child, (_, TimeSpan at)) in _splitting.ToArray())
        {
            if (!Groups.ContainsKey(child) && now - at < SplitPatience) continue;
            _splitting.Remove(child);
            _unwritten.Add(MetaRows.DeleteSplit(child));
        }
        return [.. _splitting.Values.Select(split => split.Parent)];
    }

    /// <summary>Returns the row changes that still have to be written, and clears the list.</summary>
    public IReadOnlyList<WriteOperation> TakeUnwritten()
    {
        WriteOperation[] taken = [.. _unwritten];
        _unwritten.Clear();
        return taken;
    }

    /// <summary>Records that all changes up to a revision are durable.</summary>
    public void MakeDurable(ulong revision)
    {
        Durable.Advance(revision);
        if (_levelRevision <= revision) Durable.Level = Level;
    }

    /// <summary>Applies a node's report; false if the node does not belong to this cluster.</summary>
    public bool Take(NodeName from, NodeReport report, TimeSpan now)
    {
        if (!_nodes.TryGetValue(from, out NodeEntry? node)) return false;
        // Frames can be reordered, so ignore a report that is older than the last one.
        if (report.Boot == node.Boot && report.Number <= node.Number) return true;
        node.HeardAt = now;
        node.HasReported = true;
        // After a lost report, changes may be missing until the next full one.
        node.IsComplete = report.IsFull
            || (node.IsComplete && report.Boot == node.Boot && report.Number == node.Number + 1);
        node.Boot = report.Boot;
        node.Number = report.Number;
        node.Map = report.Map;
        node.Level = report.Level;
        node.Engine = report.Engine;
        node.Unready = [.. report.Unready.Select(replica => replica.Group)];
        if (node.Row.Zone != report.Zone) SetNode(node.Row with { Zone = report.Zone }, now);
        if (report.IsFull)
        {
            var led = report.Groups.Select(group => group.Group).ToHashSet();
            foreach (GroupEntry entry in Groups.Values)
                if (entry.Leader == from && !led.Contains(entry.Descriptor.Group)) entry.Leader = null;
        }
        foreach (GroupId group in report.Left)
            if (Groups.TryGetValue(group, out GroupEntry? entry) && entry.Leader == from) entry.Leader = null;
        foreach (GroupReport group in report.Groups) Take(from, group, now);
        foreach (MergeTrouble trouble in report.MergeTroubles)
            if (_merges.TryGetValue(trouble.Merge, out MergeEntry? merge)) merge.Trouble ??= trouble.Reason;
        return true;
    }

    /// <summary>Orders to delete replicas that their group has removed, and all replicas of merged groups.</summary>
    /// <param name="node">The node that holds the replicas.</param>
    public IEnumerable<RetireDecision> Retirements(NodeName node, IReadOnlyList<ReplicaSighting> sightings) =>
        Raft.Node.Retirements.Among(sightings, node, group => Groups.GetValueOrDefault(group)?.Descriptor,
            Durable.IsMerged);

    public ClusterModel Model(TimeSpan now) => new(
        [.. _nodes.Values.Select(node => Complete(
            new ModelNode(node.Row.Name, node.Row.Zone, node.Row.Intent, UnheardFor(node, now))
            {
                Unready = node.Unready,
            }, now))],
        [.. Groups.Values.Select(entry => ModelOf(entry, now))], IsBalanceOn)
    {
        HasLastingLoad = _groups.HasLastingLoad,
        Splitting = [.. _splitting
            .Where(split => !Groups.ContainsKey(split.Key) && now - split.Value.At < SplitPatience)
            .Select(split => split.Value.Parent)],
    };

    /// <summary>
    /// Whether the controller is still waiting for some node's first report. It waits a limited time for each node,
    /// including nodes that have just joined.
    /// </summary>
    public bool IsListening(TimeSpan now) => _nodes.Values.Any(node => !node.HasReported
        && node.Row.Intent != NodeIntent.Removed && now - node.HeardAt < _options.SuspectAfter);

    /// <summary>
    /// The state shown to administrators. A node that has not had time to report is not yet suspected.
    /// </summary>
    public NodeState StateOf(NodeName node, TimeSpan now) => _nodes.TryGetValue(node, out NodeEntry? entry)
        ? Complete(new ModelNode(node, entry.Row.Zone, entry.Row.Intent, now - entry.HeardAt), now)
                .StateBy(_options)
        : NodeState.Removed;

    /// <summary>Whether a node has reported recently, even if it is draining or removed.</summary>
    public bool Reports(NodeName node, TimeSpan now) =>
        _nodes.TryGetValue(node, out NodeEntry? entry) && UnheardFor(entry, now) < _options.SuspectAfter;

    /// <summary>A group that has a replica on a node, and no majority of voters that report; null if there is none.
    /// </summary>
    /// <remarks>Only recent reports count. A voter that went down together with the node may have reported a moment later.
    /// </remarks>
    public GroupDescriptor? FindWithoutMajority(NodeName node, TimeSpan now) => Groups.Values
        .Select(entry => entry.Descriptor).FirstOrDefault(group => group.Replicas.Any(replica => replica.Node == node)
            && group.Replicas.Where(replica => replica.Role != ReplicaRole.Learner)
                .Sum(voter => _nodes.TryGetValue(voter.Node, out NodeEntry? its) && UnheardFor(its, now) < _options.SuspectAfter / 2
                    ? 1 : -1) <= 0);

    /// <summary>The group's leader; null if it has none or its node has stopped reporting.</summary>
    public NodeName? LeaderOf(GroupEntry entry, TimeSpan now) =>
        entry.Leader is { } leader && Reports(leader, now) ? leader : null;

    /// <summary>The group that owns a key.</summary>
    public GroupEntry? Find(ReadOnlySpan<byte> key)
    {
        GroupEntry? found = null;
        foreach (GroupEntry entry in Groups.Values)
        {
            if (entry.Descriptor.Group == GroupId.Meta || !entry.Descriptor.Contains(key)) continue;
            if (found is null || entry.Descriptor.RangeVersion > found.Descriptor.RangeVersion) found = entry;
        }
        return found;
    }

    /// <summary>
    /// Whether the known groups cover the whole key space. A gap means that a newly split-off group has not reported
    /// yet. That group has replicas wherever its parent had them, so until it reports, no node can be assumed to be
    /// empty.
    /// </summary>
    public bool CoversAllKeys() => !_groups.Layout.HasGap;

    /// <summary>The time since the node's last report. A node that has never reported counts as suspected.</summary>
    private TimeSpan UnheardFor(NodeEntry node, TimeSpan now)
    {
        TimeSpan unheard = now - node.HeardAt;
        return node.HasReported || unheard >= _options.SuspectAfter ? unheard : _options.SuspectAfter;
    }

    private ModelGroup ModelOf(GroupEntry entry, TimeSpan now)
    {
        TimeSpan age = now - entry.ReportedAt;
        GroupReport? report = entry.Report;
        return new ModelGroup(entry.Descriptor, LeaderOf(entry, now))
        {
            UnchangedFor = now - entry.ChangedAt,
            IsMerging = MergeOf(entry.Descriptor.Group) is not null,
            Bytes = report?.Bytes ?? 0,
            OperationsPerSecond = report?.OperationsPerSecond ?? 0,
            LoadSplitKey = report?.LoadSplitKey,
            Load = entry.Load.Current,
            QuietFor = entry.Load.QuietFor,
            SplitCause = _faults.Has(FaultPoint.AnySplitCountsAsForLoad) ? SplitCause.Load
                : _faults.Has(FaultPoint.AnySplitCountsAsForSize) ? SplitCause.Size
                : Boundaries.CauseOf(entry.Descriptor),
            EmptyFor = now - entry.EmptySince,
            // A suspected member is assumed to stay unheard until the next report.
            Members = report is null ? [] : [.. report.Members.Select(member =>
                member.SilentFor >= _options.SuspectAfter
                    ? member with { SilentFor = member.SilentFor + age }
                    : member)],
            Move = entry.Move,
            LearnsFor = entry.Learner.Id.IsNone ? TimeSpan.Zero : now - entry.Learner.Since,
            GaveUpOn = entry.GaveUpOn,
        };
    }

    private void Take(NodeName from, GroupReport report, TimeSpan now)
    {
        GroupDescriptor told = report.Descriptor;
        bool isKnown = Groups.TryGetValue(told.Group, out GroupEntry? entry);
        bool isOld = isKnown && (told.RangeVersion < entry!.Descriptor.RangeVersion
            || told.ConfigVersion < entry.Descriptor.ConfigVersion
            || (entry.Report is { } before && report.Term < before.Term && entry.Leader is not null));
        bool isStale = isOld || _merged.ContainsKey(told.Group) || _groups.IsOverruled(told);
        if (isStale && !_faults.Has(FaultPoint.StaleDescriptorAccepted))
        {
            StaleReports++;
            return;
        }
        entry ??= new GroupEntry(told);
        if (!isKnown) Boundaries.NoteNew(told);
        if (!isKnown || !entry.Descriptor.Equals(told))
        {
            SetGroup(entry, told);
            entry.ChangedAt = now;
        }
        NoteLearner(entry, now);
        entry.Leader = from;
        entry.Report = report;
        entry.ReportedAt = now;
        entry.EmptySince = report.Keys > 0 ? null : entry.EmptySince ?? now;
        entry.Load.Take(report);
    }

    private static void NoteLearner(GroupEntry entry, TimeSpan now)
    {
        ReplicaId learner = PlacementPass.FirstLearner(entry.Descriptor)?.Id ?? ReplicaId.None;
        if (entry.Learner.Id != learner) entry.Learner = (learner, now);
    }

    /// <summary>Adds a group or changes its descriptor.</summary>
    public void SetGroup(GroupEntry entry, GroupDescriptor descriptor)
    {
        _groups.Set(entry, descriptor);
        Durable.Stage(++Revision, descriptor);
        _unwritten.Add(MetaRows.Put(descriptor));
        if (descriptor.Group.Value >= NextGroup)
        {
            NextGroup = descriptor.Group.Value + 1;
            _unwritten.Add(MetaRows.PutNextGroup(NextGroup));
        }
    }
}
