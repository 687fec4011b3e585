using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// A replica's place in its node's <see cref="ElectionQueue"/>. While it waits, a replica needs no ticks and does not
/// campaign, but it still votes. Raft's safety does not depend on when elections begin. A silent replica also waits
/// here before it wakes for news that concerns all groups at once.
/// </summary>
internal sealed class ElectionTicket(Replica replica)
{
    /// <summary>After this time without a leader, a replica queues again, so that other groups get their turn.</summary>
    private static readonly TimeSpan LeastValidity = TimeSpan.FromSeconds(2);

    private TimeSpan _validUntil = TimeSpan.MinValue;
    private bool _waitsToWake;
    private volatile bool _isWaiting;

    /// <summary>Any thread may read this.</summary>
    public bool IsWaiting => _isWaiting;

    private ElectionRank Rank => replica.Core.Role == Role.Leader ? ElectionRank.Leader
        : replica.IsChosenToLead ? ElectionRank.Chosen : ElectionRank.Other;

    private bool LacksLeader => replica.Core is { IsSilent: false, Role: not Role.Leader } core
        && (core.FollowsUntil is not { } deadline || deadline <= replica.Now);

    /// <summary>Joins or leaves the queue. Call it within the replica's turn.</summary>
    public void Update()
    {
        _waitsToWake &= replica.Core.IsSilent && replica.StopReason is null;
        if (_waitsToWake) return;
        _isWaiting = replica.StopReason is null && LacksLeader && replica.Now >= _validUntil;
        if (_isWaiting && TryEnter()) Admit();
    }

    /// <summary>Whether the replica may wake now. If not, its admission wakes it.</summary>
    public bool TryAdmitToWake()
    {
        if (!replica.Core.IsSilent) return true;
        _waitsToWake = _isWaiting = true;
        if (TryEnter()) Admit();
        return !_waitsToWake;
    }

    /// <summary>Wakes a leader, or makes a silent follower doubt its leader.</summary>
    public void Wake()
    {
        if (replica.Core.Role == Role.Leader) replica.Core.Wake(replica.Now);
        else replica.Core.SuspectLeader(replica.Now);
    }

    /// <summary>Any thread may call this.</summary>
    public void AdmitLater() => replica.Post(new ContinuationInput(_ =>
    {
        bool wakes = _waitsToWake && replica.StopReason is null && !replica.Silence.HearsItsLeaderAgain;
        Admit();
        if (wakes) Wake();
        replica.Host.Elections.NoteArrived();
    }, evenIfStopped: true));

    // The controller must not wait for thousands of other groups.
    private bool TryEnter() =>
        replica.Group == GroupId.Meta || replica.Host.Elections.TryEnter(this, Rank, replica.Now);

    private void Admit()
    {
        TimeSpan elections = 4 * replica.Options.ElectionTimeout;
        _validUntil = replica.Now + (elections > LeastValidity ? elections : LeastValidity);
        _waitsToWake = _isWaiting = false;
    }
}
