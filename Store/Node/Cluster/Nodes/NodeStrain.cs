using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Tells the other nodes and the operator when this node is busy, overloaded or slow. Followers wait longer for a busy
/// leader, and the controller takes the leaders off a slow node. Thread-safe.
/// </summary>
internal sealed class NodeStrain(StoreNode node, IControlNode control, ILogger logger)
{
    /// <summary>Ticks that are this much slower than usual make the node busy, even if no call waits for the store.</summary>
    private const double LeastBusySlowness = 2;

    /// <summary>The longest pauses come when the collector deals with what a burst has allocated.</summary>
    private static readonly TimeSpan BusyFor = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan NoticePeriod = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan WarningPeriod = TimeSpan.FromMinutes(1);

    private readonly OverloadWatch _overload = new();
    private readonly Lock _lock = new();
    private long _busyUntilTicks;
    private long _longWaits;
    private TimeSpan _tellAt;
    private StrainNotice _told = new(IsBusy: false, IsSlow: false);
    private TimeSpan _warnAt;

    public NodeProbes Probes { get; } = new(control, node.Liveness, node.NextRandom);

    /// <summary>Null unless the node is overloaded.</summary>
    public Bottleneck? Overload => _overload.Overload;

    public string? WhyOverloaded => Overload switch
    {
        null => null,
        Bottleneck.Processor => "the processor is the limit: add cores or silos",
        Bottleneck.Disk => "the disk is the limit: use a faster one, or add silos",
        _ => "replication is the limit: look at the network, and at the other silos",
    };

    public string? WhySlow => Probes.WhySlow is { } why ? $"{why}: check its host and its network" : null;

    /// <summary>Notes that a group has served calls of this node's own client while further ones wait for it.</summary>
    public void NoteBacklog(TimeSpan waited)
    {
        if (waited >= node.ReplicaOptions.HeartbeatInterval) NoteBusy(node.Now);
        if (waited >= BacklogNotice.LongWait) _overload.NoteWaitingCalls();
    }

    public void Tick(TimeSpan now)
    {
        long longWaits = node.Counters[StoreCount.LongWaits];
        bool waitsForCheckpoints = node.Space.Memory.AreWritesAhead;
        if (Interlocked.Exchange(ref _longWaits, longWaits) != longWaits || waitsForCheckpoints) NoteBacklog(BacklogNotice.LongWait);
        TimeSpan flushing = waitsForCheckpoints ? BacklogNotice.LongWait : node.Storage.StalledFor;
        _overload.Tick(now, node.Liveness.LastTickDelay, flushing, node.HasRealCores && ProcessCores.AreAllInUse());
        Probes.Tick(node.Directory, now, isOverloaded: Overload is not null);
        TellIfDue(now);
    }

    /// <summary>Must also be called while the ticks are late.</summary>
    public void TellIfDue(TimeSpan now)
    {
        if (node.Slowness >= LeastBusySlowness) NoteBusy(now);
        // The leaders of a node with a hung disk step down, and their followers must not wait for them.
        bool isBusy = now.Ticks < Volatile.Read(ref _busyUntilTicks) && node.DescribeStall() is null && !node.Faults.Has(FaultPoint.BusyLeaderDeposed);
        StrainNotice notice;
        lock (_lock)
        {
            if (now < _tellAt) return;
            notice = new StrainNotice(isBusy, Probes.WhySlow is not null);
            if (notice is { IsBusy: false, IsSlow: false } && notice == _told) return;
            Log(notice, now);
            (_told, _tellAt) = (notice, now + NoticePeriod);
        }
        node.Liveness.Strained.Note(node.Name, notice.IsBusy, notice.IsSlow, now);
        foreach (FormationNode other in node.Directory.Nodes)
            if (other.Name != node.Name) control.Send(other.Name, notice);
    }

    private void NoteBusy(TimeSpan now) => Volatile.Write(ref _busyUntilTicks, (now + BusyFor).Ticks);

    private void Log(StrainNotice notice, TimeSpan now)
    {
        if (!_told.IsSlow && WhySlow is { } slow) StoryLog.IsSlow(logger, node.Name, slow);
        if (_told.IsSlow && !notice.IsSlow) StoryLog.IsQuickAgain(logger, node.Name);
        if (now < _warnAt || WhyOverloaded is not { } overload) return;
        _warnAt = now + WarningPeriod;
        StoryLog.IsOverloaded(logger, node.Name, overload);
    }
}
