namespace Orleans.Raft.KeyValue;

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
    private NodeNotice _notice;
    private volatile bool _isFilled;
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
        _isFilled = isFounder && node.OwnGroups.Count > 0;
        _notice = new NodeNotice(IsStopping: false, IsNew: !isFounder && (node.Formation.FirstNewGroup is null || node.Formation.IsUnfilled));
        _answeredAt = node.Now;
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
                return _isFilled || (mayServe && _notice is { IsNew: false, IsStopping: false }) ? null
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

    private bool IsUnanswered => _node.Now - _answeredAt > PatienceIntervals * _options.ReportInterval;

    public void Tick(TimeSpan now)
    {
        NodeNotice notice;
        if (now < _tellAt) return;
        lock (_lock)
        {
            // A node that waits for an answer asks more often.
            _tellAt = now + (_outlook is null && !IsUnanswered ? _options.ReportInterval / 5 : _options.ReportInterval);
            notice = _notice;
        }
        if (_isFilled && _node.Formation.IsUnfilled) _control.Start(_node.RecordFilledAsync);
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
            if (outlook.Seen != _notice) return;
            _outlook = outlook;
            if (!_notice.IsStopping && outlook.WhyWait is null) NoteFilled();
        }
    }

    /// <inheritdoc cref="StoreNode.AgreeToStopAsync"/>
    public async Task<string?> AgreeToStopAsync(TimeSpan limit, TimeProvider time, CancellationToken cancellationToken)
    {
        TimeSpan end = _node.Now + limit;
        lock (_lock)
        {
            if (!_notice.IsStopping) (_outlook, _tellAt) = (null, default);
            _notice = new NodeNotice(IsStopping: true, IsNew: false);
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

    // The caller holds the lock.
    private void NoteFilled()
    {
        _isFilled = true;
        if (_notice.IsNew) (_notice, _tellAt) = (_notice with { IsNew = false }, default);
    }

    private bool HasMetaMajority() =>
        _control.KnownMeta is { Replicas.Count: > 0 } meta && meta.HasMajority(node => !Notices.IsUnheard(node));
}
