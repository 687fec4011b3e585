namespace Orleans.Raft.Core;

/// <summary>
/// Numbers a leader's heartbeat rounds and tracks which of them are confirmed. Confirmed rounds renew the leader's
/// lease. Thesis §6.4.
/// </summary>
internal sealed class HeartbeatRounds(FaultPoints faults)
{
    private const int MaxRemembered = 64;

    // The rounds that no quorum has answered yet, oldest first.
    private readonly Deque<StartedRound> _unconfirmed = new();
    private ulong _confirmedByQuorum;

    // Only rounds after this one give a lease.
    private ulong _lastWithoutLease;

    /// <summary>The latest round. It keeps growing across terms, so that no number is used twice.</summary>
    public ulong Latest { get; private set; }

    /// <summary>The latest round for which the leader has confirmed that it still owns its storage.</summary>
    public ulong OwnConfirmed { get; private set; }

    /// <summary>When the round that gives the lease was started; null if there is no lease.</summary>
    public TimeSpan? LeaseStart { get; private set; }

    public bool HasUnconfirmed => _unconfirmed.Count > 0;

    /// <summary>Marks all earlier rounds as confirmed, so that a late confirmation of one changes nothing.</summary>
    public void BeginLeadership()
    {
        OwnConfirmed = Latest;
        _confirmedByQuorum = Latest;
        _unconfirmed.Clear();
        EndLease();
    }

    public void Start(TimeSpan now)
    {
        Latest++;
        if (_unconfirmed.Count == MaxRemembered) _unconfirmed.PopFront();
        _unconfirmed.PushBack(new StartedRound(Latest, now));
    }

    /// <summary>Records the leader's own confirmation; false if the round is old or was never started.</summary>
    public bool ConfirmOwn(ulong round)
    {
        if (round > Latest || round <= OwnConfirmed) return false;
        OwnConfirmed = round;
        return true;
    }

    /// <summary>
    /// Records that a quorum has confirmed a round, and renews the lease. Returns false if the round was already
    /// confirmed.
    /// </summary>
    public bool ConfirmByQuorum(ulong round, TimeSpan now)
    {
        if (round <= _confirmedByQuorum) return false;
        _confirmedByQuorum = round;
        while (_unconfirmed.Count > 0 && _unconfirmed[0].Number <= round)
        {
            StartedRound started = _unconfirmed.PopFront();
            if (started.Number > _lastWithoutLease)
                LeaseStart = faults.Has(FaultPoint.LeaseFromAnswer) ? now : started.At;
        }

        return true;
    }

    /// <summary>Ends the lease. Only a round that starts after this call gives a new one.</summary>
    public void EndLease()
    {
        LeaseStart = null;
        _lastWithoutLease = Latest;
    }

    private readonly record struct StartedRound(ulong Number, TimeSpan At);
}
