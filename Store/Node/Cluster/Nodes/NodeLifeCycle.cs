using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Tells all nodes whether this node is new or stopping, and keeps the controller's answer. Thread-safe.
/// </summary>
internal sealed class NodeLifeCycle
{
    /// <summary>
    /// A controller that is unheard for this many intervals counts as absent. An election takes less.
    /// </summary>
    private const int PatienceIntervals = 3;

    private readonly StoreNode _node;
    private readonly NodeControl _control;
    private readonly ControllerOptions _options;
    private readonly Lock _lock = new();
    private Stage _stage;
    private TimeSpan _tellAt;
    private TimeSpan _answeredAt;

    // The last outlook that was based on the present notice.
    private Outlook? _outlook;
    private string? _whyNotRedundant;

    public NodeLifeCycle(StoreNode node, NodeControl control, ControllerOptions options)
    {
        (_node, _control, _options) = (node, control, options);
        bool isFounder = node.Formation.Nodes.Contains(new FormationNode(node.Name, node.Storage.StoreId));
        // A founder has its replicas from the start. One that has none may have been removed.
        _stage = isFounder && node.OwnGroups.Count > 0 ? Stage.Filled
            : !isFounder && (node.Formation.FirstNewGroup is null || node.Formation.IsUnfilled) ? Stage.New
            : Stage.Returned;
        _answeredAt = node.Now;
    }

    private enum Stage
    {
        /// <summary>The node has joined with an empty disk, and waits for its replicas.</summary>
        New,

        /// <summary>The node was a member before this start, and waits to hear that it lacks no replica.</summary>
        Returned,

        Filled,

        Stopping,

        /// <summary>The node stops before it was filled.</summary>
        StoppingUnfilled,
    }

    /// <inheritdoc cref="StoreNode.WhyNotFilled"/>
    public string? WhyNotFilled
    {
        get
        {
            // A node that has been filled once must be able to serve while there is no controller.
            bool mayServe = !HasMetaMajority() && _node.OwnGroups.Count > 0;
            lock (_lock)
            {
                return IsFilled || (mayServe && _stage == Stage.Returned) ? null
                    : _outlook?.WhyWait ?? "the controller has not answered yet";
            }
        }
    }

    /// <inheritdoc cref="StoreNode.WhyNotRedundant"/>
    public string? WhyNotRedundant
    {
        get
        {
            if (!HasMetaMajority()) return "g0, which repairs the other groups, has no majority that this node hears";
            lock (_lock)
                return IsUnanswered ? "the controller, which repairs groups, does not answer" : _whyNotRedundant;
        }
    }

    private NoticeBoard Notices => _control.Controller.Notices!;

    private bool IsFilled => _stage is Stage.Filled or Stage.Stopping;

    private bool IsStopping => _stage is Stage.Stopping or Stage.StoppingUnfilled;

    private NodeNotice Notice => new(IsStopping, IsNew: _stage == Stage.New);

    private bool IsUnanswered => _node.Now - _answeredAt > PatienceIntervals * _options.ReportInterval;

    public void Tick(TimeSpan now)
    {
        NodeNotice notice;
        bool isFilled;
        if (now < _tellAt) return;
        lock (_lock)
        {
            // A node that waits for an answer asks more often.
            _tellAt = now + (_outlook is null && !IsUnanswered ? _options.ReportInterval / 5 : _options.ReportInterval);
            (notice, isFilled) = (Notice, IsFilled);
        }
        if (isFilled && _node.Formation.IsUnfilled) _control.Start(_node.RecordFilledAsync);
        foreach (FormationNode other in _node.Directory.Nodes) _control.Send(other.Name, notice);
        Notices.NoteMembers(_node.Directory, now);
        Notices.Keep(name => name == _node.Name || _node.Directory.Contains(name));
    }

    public void Receive(Outlook outlook)
    {
        lock (_lock)
        {
            _answeredAt = _node.Now;
            if (outlook.Seen is null) return;
            _whyNotRedundant = outlook.WhyNotRedundant;
            if (outlook.Seen != Notice) return;
            _outlook = outlook;
            if (IsStopping || outlook.WhyWait is not null) return;
            // The notice changes, so the other nodes are told at once.
            if (_stage == Stage.New) _tellAt = default;
            _stage = Stage.Filled;
        }
    }

    /// <inheritdoc cref="StoreNode.AgreeToStopAsync"/>
    public async Task<string?> AgreeToStopAsync(TimeSpan limit, TimeProvider time, CancellationToken cancellationToken)
    {
        TimeSpan end = _node.Now + limit;
        lock (_lock)
        {
            if (!IsStopping) (_outlook, _tellAt) = (null, default);
            _stage = IsFilled ? Stage.Stopping : Stage.StoppingUnfilled;
        }
        Tick(_node.Now);
        while (true)
        {
            if (!_node.Directory.Nodes.Any(other => other.Name != _node.Name && Notices.Stays(other.Name))) return null;
            bool canBeAnswered = HasMetaMajority() && !_node.IsDismissed;
            lock (_lock)
            {
                if (_outlook is { WhyWait: null } agreed) return agreed.WhatStopCosts;
                if (!canBeAnswered || IsUnanswered || _node.Now >= end || cancellationToken.IsCancellationRequested)
                    return _outlook?.WhyWait;
            }
            await Task.Delay(_options.ReportInterval / 50, time, CancellationToken.None);
        }
    }

    private bool HasMetaMajority() =>
        _control.KnownMeta is { Replicas.Count: > 0 } meta && meta.HasMajority(node => !Notices.IsUnheard(node));
}
