using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// A node's link to the controller: finds it, reports to it, carries out its orders and passes changes of the cluster
/// map to the node. Without a controller nothing changes. Thread-safe.
/// </summary>
internal sealed class NodeAgent
{
    // After this many report intervals without an answer, the agent tries the next node.
    private const int PatienceIntervals = 2;

    // A report is costly with thousands of replicas. For each one that it considers, an early report waits this long.
    private static readonly TimeSpan PausePerReplica = TimeSpan.FromMicroseconds(300);

    private readonly IControlNode _node;
    private readonly ControllerOptions _options;
    private readonly ILogger _logger;
    private readonly ulong _boot;
    private readonly Lock _lock = new();
    private readonly Dictionary<GroupId, GroupReport> _told = [];
    private readonly SortedDictionary<NodeName, NodeRow> _known = [];
    private GroupDescriptor _meta;
    private NodeName _controllerNode;
    private Term _controller;
    private MapRevision _map;
    private TimeSpan _heardAt;
    private TimeSpan _answeredAt;
    private NodeName? _answeredBy;
    private TimeSpan _reportedAt = TimeSpan.MinValue / 2;
    private ulong _number;
    private ulong _acknowledged;
    private bool _hasNews = true;
    private int _replicas;

    /// <param name="boot">Changes with every start of the node.</param>
    public NodeAgent(IControlNode node, ControllerOptions options, ILogger logger, ulong boot)
    {
        _node = node;
        _options = options;
        _logger = logger;
        _boot = boot;
        _meta = node.Formation.Meta ?? MetaGroup.FormedBy(node.Formation);
        _controllerNode = _meta.Replicas[0].Node;
        _heardAt = node.Now;
    }

    /// <summary>The latest descriptor of the meta group that this node has received.</summary>
    public GroupDescriptor Meta
    {
        get
        {
            lock (_lock) return _meta;
        }
    }

    /// <summary>The highest controller term that this node has seen. Orders from earlier terms are ignored.</summary>
    public Term ControllerTerm
    {
        get
        {
            lock (_lock) return _controller;
        }
    }

    /// <summary>The node that answered as the controller a moment ago; null if none did.</summary>
    public NodeName? Controller
    {
        get
        {
            lock (_lock) return _node.Now - _answeredAt < 2 * _options.ReportInterval ? _answeredBy : null;
        }
    }

    /// <summary>Whether a controller has answered since this node started.</summary>
    public bool WasAnswered => ControllerTerm != Term.Zero;

    /// <summary>Records that a group has changed, so that the next report is sent early.</summary>
    public void NoteChange()
    {
        lock (_lock) _hasNews = true;
    }

    /// <summary>Asks the controller for the latest cluster map without waiting for the next regular report.</summary>
    /// <returns>The number of the report that serves as the request; pass it to <see cref="HasAnswered"/>.</returns>
    public ulong Ask()
    {
        lock (_lock)
        {
            _hasNews = true;
            return _number + 1;
        }
    }

    /// <summary>
    /// Whether the controller has answered the given report. If so, this node's cluster map is at least as new as the
    /// controller's map was when the report arrived.
    /// </summary>
    public bool HasAnswered(ulong report)
    {
        lock (_lock) return _acknowledged >= report;
    }

    public void Tick(TimeSpan now)
    {
        NodeReport report;
        NodeName to;
        lock (_lock)
        {
            TimeSpan passed = now - _reportedAt;
            bool isEarly = _hasNews && passed >= _options.ReportInterval / 10 && passed >= _replicas * PausePerReplica;
            if (!isEarly && passed < _options.ReportInterval) return;
            _hasNews = false;
            _reportedAt = now;
            if (_node.Meta is { } own) TakeMeta(own);
            FindController(now);
            report = MakeReport();
            to = _controllerNode;
        }
        _node.Send(to, report);
    }

    /// <summary>Handles the controller's answer to a report.</summary>
    public void Receive(NodeName from, Orders orders)
    {
        lock (_lock)
        {
            // An older controller's orders may already have been overruled.
            if (orders.Controller < _controller) return;
            if (orders.Controller > _controller) _map = default;
            _controller = orders.Controller;
            _answeredBy = _controllerNode = from;
            _answeredAt = _heardAt = _node.Now;
            if (orders.Boot == _boot) _acknowledged = orders.Number;
            _node.LearnLevel(orders.Level ?? 0);
            // Apply changes only if they continue the known map without a gap.
            if (orders.Since <= _map.Number && orders.Revision > _map.Number)
            {
                foreach (GroupDescriptor group in orders.Groups)
                    if (group.Group == GroupId.Meta) TakeMeta(group);
                bool isWhole = orders.Since == 0;
                if (isWhole) _known.Clear();
                foreach (NodeRow node in orders.Nodes) _known[node.Name] = node;
                _node.Learn(orders, isWhole);
                _map = new MapRevision(orders.Controller, orders.Revision);
                // The revision may be that of a roll call, and a stopping node then waits for this node's report.
                _hasNews |= _options.SelfRepair is not null;
            }
        }
        if (orders.ToDo.Count > 0) _node.Start(() => ObeyAsync(orders.ToDo));
    }

    /// <summary>Handles the answer of a node that is not the controller.</summary>
    public void Receive(NodeName from, Redirect redirect)
    {
        lock (_lock)
        {
            TakeMeta(redirect.Meta);
            if (from != _controllerNode) return;
            // A sender without a meta replica cannot name the leader. In that case, ask a member of the meta group.
            bool mayLead = _meta.Replicas.Any(replica => replica.Node == from);
            NodeName next = redirect.Leader ?? (mayLead ? from : _meta.Replicas[0].Node);
            if (next == from) return;
            _controllerNode = next;
            _heardAt = _node.Now;
            _hasNews = true;
        }
    }

    /// <summary>Handles the notice that this node was removed from the cluster.</summary>
    public void Receive(NodeName from, Dismissal dismissal)
    {
        _node.NoteDismissed(from);
        if (dismissal.ToDo.Count > 0) _node.Start(() => ObeyAsync(dismissal.ToDo));
    }

    private async Task ObeyAsync(IReadOnlyList<Decision> orders)
    {
        foreach (Decision order in orders)
        {
            string result = await _node.ObeyAsync(order);
            ControlLog.Obeyed(_logger, _node.Name, order.ToString(), result);
        }
        NoteChange();
    }

    private void TakeMeta(GroupDescriptor meta)
    {
        if (meta.Group == GroupId.Meta && meta.ConfigVersion > _meta.ConfigVersion && meta.Replicas.Count > 0)
            _meta = meta;
    }

    /// <summary>
    /// Chooses the node to report to: the leader according to the local meta replica. If no leader is known, it moves
    /// on to the next node whenever reports go unanswered for a while.
    /// </summary>
    private void FindController(TimeSpan now)
    {
        if (_node.MetaLeader is { } leader)
        {
            _controllerNode = leader;
            return;
        }
        if (now - _heardAt < PatienceIntervals * _options.ReportInterval) return;
        _heardAt = now;
        NodeName[] candidates =
        [
            .. _meta.Replicas.Select(replica => replica.Node),
            // All meta replicas may have moved while this node was down. Any other node can redirect it.
            .. _known.Keys, .. _node.Formation.Members.Select(node => node.Name),
        ];
        candidates = [.. candidates.Where(candidate => candidate != _node.Name || _node.Meta is not null).Distinct()];
        if (candidates.Length == 0) return;
        _controllerNode = candidates[(Array.IndexOf(candidates, _controllerNode) + 1) % candidates.Length];
    }

    private NodeReport MakeReport()
    {
        // Send only changes if the controller has acknowledged the previous report.
        bool isFull = _acknowledged != _number || _number == 0;
        IReadOnlyList<GroupReport> led = _node.LedGroups();
        GroupReport[] news = [.. led.Where(group => isFull || IsNews(group))];
        var ledNow = led.Select(group => group.Group).ToHashSet();
        GroupId[] left = isFull ? [] : [.. _told.Keys.Where(group => !ledNow.Contains(group)).Order()];
        foreach (GroupId group in _told.Keys.Where(group => !ledNow.Contains(group)).ToArray()) _told.Remove(group);
        foreach (GroupReport group in news) _told[group.Group] = group;
        IReadOnlyList<ReplicaSighting> unready = _node.UnreadyReplicas();
        _replicas = led.Count + unready.Count;
        return new NodeReport(_boot, ++_number, _map, _node.Zone, isFull, news, left, unready, _node.Joining())
        {
            MergeTroubles = _node.MergeTroubles(),
            Level = _node.KnownLevel,
            Engine = _node.Engine,
        };
    }

    /// <summary>
    /// Whether a group must be reported again. Sizes and rates count once they change by more than 5%.
    /// </summary>
    private bool IsNews(GroupReport group)
    {
        if (!_told.TryGetValue(group.Group, out GroupReport? told)) return true;
        if (ReferenceEquals(told, group)) return false;
        return !told.Descriptor.Equals(group.Descriptor) || told.Term != group.Term || told.Merges != group.Merges
            || Differs(told.Bytes, group.Bytes) || Differs(told.Keys, group.Keys)
            || Differs(told.OperationsPerSecond, group.OperationsPerSecond)
            || (told.LoadSplitKey is null) != (group.LoadSplitKey is null) || told.Load != group.Load
            || !told.Members.Select(Essence).SequenceEqual(group.Members.Select(Essence));

        static bool Differs(double before, double now) => Math.Abs(now - before) > 0.05 * before;
    }

    private (ReplicaId, bool, bool) Essence(ModelMember member) =>
        (member.Id, member.IsCaughtUp, member.SilentFor >= _options.Placement.SuspectAfter);
}
