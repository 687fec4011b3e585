using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// A replica's place in its node's <see cref="ElectionQueue"/>. While it waits, a replica needs no ticks and does not
/// campaign, but it still votes. Raft's safety does not depend on when elections begin.
/// </summary>
internal sealed class ElectionTicket(Replica replica)
{
    /// <summary>After this time without a leader, a replica queues again, so that other groups get their turn.</summary>
    private static readonly TimeSpan LeastValidity = TimeSpan.FromSeconds(2);

    private TimeSpan _validUntil = TimeSpan.MinValue;
    private volatile bool _isWaiting;

    /// <summary>Any thread may read this.</summary>
    public bool IsWaiting => _isWaiting;

    private bool LacksLeader => replica.Core is { IsSilent: false, Role: not Role.Leader } core
        && (core.FollowsUntil is not { } deadline || deadline <= replica.Now);

    /// <summary>Joins or leaves the queue. Call it within the replica's turn.</summary>
    public void Update()
    {
        // The controller must not wait for thousands of other groups.
        _isWaiting = replica.StopReason is null && LacksLeader && replica.Now >= _validUntil
            && replica.Group != GroupId.Meta;
        if (_isWaiting && replica.Host.Elections.TryEnter(this, replica.IsChosenToLead, replica.Now)) Admit();
    }

    /// <summary>Any thread may call this.</summary>
    public void AdmitLater() => replica.Post(new ContinuationInput(_ => Admit()));

    private void Admit()
    {
        TimeSpan elections = 4 * replica.Options.ElectionTimeout;
        (_validUntil, _isWaiting) = (replica.Now + (elections > LeastValidity ? elections : LeastValidity), false);
    }
}
