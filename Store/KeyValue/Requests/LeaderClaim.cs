using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Comes with the answers of a leader that has read without a ReadIndex round. The caller must not use the answers
/// until witnesses have confirmed the claim.
/// </summary>
/// <remarks>
/// A ReadIndex round proves that a majority was still in the leader's term at some time after the read began. No newer
/// leader can then have committed anything before the read began. Witnesses prove the same, if they are asked after the
/// read began. It does not matter whether they answer before or after the leader, so the caller can ask all at once. No
/// clock is involved.
/// </remarks>
/// <param name="Voters">The voters of the leader's configuration, which is not joint.</param>
internal sealed record LeaderClaim(Term Term, ReplicaId Leader, IReadOnlyList<ReplicaId> Voters)
{
    /// <summary>Whether the leader and its witnesses from the same term are a majority of the voters.</summary>
    /// <param name="witnesses">Replicas of the same group, each asked after the read began.</param>
    public bool IsConfirmedBy(IReadOnlyCollection<Witness> witnesses) =>
        Voters.Count(voter => voter == Leader || witnesses.Contains(new(voter, Term, Leader))) > Voters.Count / 2;
}

/// <summary>A follower's statement that it follows this leader in this term; see <see cref="LeaderClaim"/>.</summary>
internal readonly record struct Witness(ReplicaId Replica, Term Term, ReplicaId Leader);
