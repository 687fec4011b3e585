namespace Orleans.Raft.Core;

/// <summary>How a leader replicates to one follower. These are the same states as in etcd's raft library.</summary>
internal enum ReplicationState
{
    /// <summary>The leader does not know where the logs agree, and sends one append at a time.</summary>
    Probe,

    /// <summary>The logs agree, so appends are pipelined up to the in-flight limits.</summary>
    Replicate,

    /// <summary>
    /// The follower needs entries that are no longer kept. The leader waits for the driver to send a snapshot.
    /// </summary>
    Snapshot,
}

/// <summary>A leader's view of one follower, for status and tests.</summary>
/// <param name="Match">The follower's log durably agrees up to here. Invariant: never falls within a term.</param>
/// <param name="Next">The next index to send.</param>
/// <param name="InFlightAppends">Messages sent and not yet answered.</param>
/// <param name="InFlightBytes">Payload bytes sent and not yet answered.</param>
/// <param name="IsVoter">Whether its acknowledgements count. False for a learner or a removed member.</param>
/// <param name="IsCaughtUp">Whether it lags by less than an election timeout, so that a learner may become a voter.
/// Thesis §4.2.1.</param>
/// <param name="IsAbsent">
/// The follower was left out of the last offer of silence, because its node did not answer.
/// </param>
/// <param name="LastHeard">
/// When the follower last answered in this term. It starts at the leader's election, so that each follower has an
/// election timeout to answer.
/// </param>
internal readonly record struct ProgressInfo(
    LogIndex Match, LogIndex Next, ReplicationState State, int InFlightAppends, long InFlightBytes, bool IsVoter,
    bool IsCaughtUp, bool IsAbsent, TimeSpan LastHeard);
