namespace Orleans.Raft.Core;

/// <summary>Whether a replica is silent, and in which round of heartbeats that was agreed.</summary>
internal struct Silence
{
    /// <summary>Whether the driver lets the replica fall silent.</summary>
    public bool IsAllowed { get; set; }

    /// <inheritdoc cref="RaftNode.KeepsOfferOpen"/>
    public bool KeepsOfferOpen { get; set; }

    public bool IsOn { get; private set; }

    /// <summary>The round in which the leader last offered silence, or in which a follower accepted it.</summary>
    public ulong Round { get; private set; }

    /// <summary>A leader offers silence at most once per round.</summary>
    public readonly bool MayOffer(ulong round) => !IsOn && IsAllowed && round != 0 && Round != round;

    public void NoteOffer(ulong round) => Round = round;

    public void Begin(ulong round) => (IsOn, Round) = (true, round);

    public void End() => IsOn = false;

    /// <summary>Ends the silence and forgets its round, which means nothing in another term.</summary>
    public void BeginTerm() => (IsOn, Round) = (false, 0);

    /// <summary>
    /// Whether a message is a delayed one from before the group fell silent. It then does not wake the replica.
    /// </summary>
    public readonly bool IsOldNews(RaftMessage message, Term term) => message switch
    {
        PreVoteReply => true,
        AppendEntriesReply or AppendEntriesRejection or HeartbeatReply or RequestVoteReply or ReadIndexReply
            or FallenSilent => message.Term <= term,
        Heartbeat heartbeat => message.Term == term && heartbeat.Round <= Round,
        FallSilent offer => message.Term == term && offer.Round <= Round,
        _ => false,
    };
}
