using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Lets an idle group fall silent, which means that it sends no messages and needs no ticks. Also watches the nodes
/// whose failure must wake the group. Used only within the replica's turn, but any thread may use
/// <see cref="IsAsleep"/>, <see cref="Ticks"/> and <see cref="SetTicking"/>.
/// </summary>
internal sealed class SilenceKeeper(Replica replica, RowExpiry expiry, ChangeKeeper changes)
{
    private TimeSpan _lastAskedAt;
    private TimeSpan _offeredAt;
    private bool _isAwakeLeader;
    private NodeName[] _watched = [];
    private ulong? _leaderLife;
    private TimeSpan? _alarm;
    private volatile bool _isAsleep;

    /// <summary>Whether the replica is silent, waits to campaign, or has stopped: then it needs no ticks.</summary>
    public bool IsAsleep => _isAsleep;

    /// <summary>Which ticks the replica needs while it is awake.</summary>
    public TickNeed Ticks { get; } = new(replica, expiry);

    public ElectionTicket Election { get; } = new(replica);

    /// <summary>Whether the replica has had no request for so long that its group should fall silent.</summary>
    public bool IsDue
    {
        get
        {
            if (replica.Options.SilenceAfter is not { } usual) return false;
            TimeSpan idle = replica.Now - _lastAskedAt;
            return idle >= usual || (idle >= 2 * replica.Options.HeartbeatInterval && AreManyAwake);
        }
    }

    /// <summary>
    /// Whether the leader puts off its next round, which would void its offer of silence. On an overloaded node the
    /// answers take longer than a heartbeat interval, so no group would fall silent, and the overload would never end.
    /// </summary>
    public bool AwaitsAnswers => replica.Core.IsOfferingSilence && AreManyAwake && IsDue
        && replica.Now - _offeredAt < replica.Options.ElectionTimeout * replica.Core.Slowness / 3;

    private bool AreManyAwake => replica.Host.AwakeLeaders > replica.Options.MostAwakeLeaders;

    /// <summary>Whether this is a silent follower whose leader's node is heard, and has not restarted.</summary>
    public bool HearsItsLeaderAgain => replica.Core.Role != Role.Leader && _watched is [var leader]
        && _leaderLife is not null && replica.Host.Liveness.LifeOf(leader) == _leaderLife
        && !replica.Host.Liveness.IsSuspected(leader);

    /// <summary>Tells the host whether the replica needs ticks; null if the node ticks the replica.</summary>
    public Action<bool>? SetTicking { get; set; }

    /// <summary>
    /// Records a request. The group stays awake for <see cref="ReplicaOptions.SilenceAfter"/> plus the given time.
    /// </summary>
    public void NoteAsked(TimeSpan more = default)
    {
        if (_lastAskedAt < replica.Now + more) _lastAskedAt = replica.Now + more;
    }

    /// <summary>
    /// Called before a request wakes a silent follower, which would then wait as if it had just heard its leader. No
    /// lease depends on that wait: the follower has answered no round since its last promise not to vote, which holds.
    /// </summary>
    public void SuspectDisconnectedLeader()
    {
        if (replica.Core.IsSilent && replica.LeaderNode is { } leader && replica.Host.Liveness.IsDisconnected(leader))
            replica.Core.SuspectLeader(replica.Now);
    }

    /// <summary>After a while without requests, makes the leader ask its followers to fall silent.</summary>
    public void OfferSilence()
    {
        RaftNode core = replica.Core;
        if (core.Role != Role.Leader || core.IsSilent || !core.MayFallSilent) return;
        if (!IsDue || core.IsOfferingSilence) return;
        // Stay awake if the group would soon have to wake for its deadlines.
        if (expiry.NextAt - replica.Now < replica.Options.SilenceAfter) return;
        core.OfferSilence([.. AbsentMembers().Select(member => member.Id)], replica.Now);
        _offeredAt = replica.Now;
    }

    /// <summary>
    /// Called after each turn. A silent follower watches its leader's node. A silent leader watches the nodes of absent
    /// members, and sets an alarm for the next row expiry, watch timeout or digest comparison.
    /// </summary>
    public void Update()
    {
        Ticks.Update();
        Election.Update();
        bool isSilent = replica.Core.IsSilent && replica.StopReason is null;
        if (isSilent || _watched.Length > 0) Watch(isSilent ? NodesToWatch() : []);
        TimeSpan? alarm = isSilent && replica.Core.Role == Role.Leader ? NextAt() : null;
        if (alarm != _alarm) replica.Host.SetAlarm(replica, alarm);
        _alarm = alarm;
        bool isAsleep = isSilent || Election.IsWaiting || replica.StopReason is not null;
        bool isAwakeLeader = !isAsleep && replica.Core.Role == Role.Leader;
        if (isAwakeLeader != _isAwakeLeader) replica.Host.NoteAwakeLeader(replica, isAwakeLeader);
        _isAwakeLeader = isAwakeLeader;
        if (isAsleep == _isAsleep) return;
        _isAsleep = isAsleep;
        replica.Host.NoteAsleep(replica);
    }

    private TimeSpan? NextAt()
    {
        TimeSpan? due = replica.Faults.Has(FaultPoint.SilentGroupMissesDeadline) ? null : expiry.NextAt;
        return Earlier(Earlier(due, changes.NextAt), replica.Maintenance.Digests.NextAt);

        static TimeSpan? Earlier(TimeSpan? one, TimeSpan? other) => one is null || other < one ? other : one;
    }

    private void Watch(NodeName[] nodes)
    {
        if (nodes.AsSpan().SequenceEqual(_watched)) return;
        _watched = nodes;
        _leaderLife = nodes is [var leader] ? replica.Host.Liveness.LifeOf(leader) : null;
        replica.Host.Liveness.Watch(replica, nodes, suspected: replica.Core.Role == Role.Leader);
    }

    private IEnumerable<Member> AbsentMembers() => replica.Core.Configuration.Members
        .Where(member => member.Id != replica.Id && replica.Host.Liveness.IsSuspected(member.Node));

    private NodeName[] NodesToWatch()
    {
        RaftNode core = replica.Core;
        if (core.Role != Role.Leader) return replica.LeaderNode is { } leader ? [leader] : [];
        return [.. core.Configuration.Members
            .Where(member => core.GetProgress(member.Id) is { IsAbsent: true }).Select(member => member.Node)];
    }
}
