using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// Adds what a replica did to its node's counters, once per turn. Used only within the replica's turn.
/// </summary>
internal sealed class TurnCounters(StoreCounters counters)
{
    private int _proposedBatches;
    private int _servedBatches;
    private int _writeRequests;

    public long Turns { get; private set; }

    public void CountProposal() => _proposedBatches++;

    public void CountWriteRequest() => _writeRequests++;

    public void CountTick() => counters.Add(StoreCount.Ticks, 1);

    public void CountRead() => _servedBatches++;

    public void EndTurn(Replica.ReplicaSummary before, Replica.ReplicaSummary after)
    {
        Turns++;
        counters.Add(StoreCount.ProposedBatches, _proposedBatches);
        counters.Add(StoreCount.ReadBatches, _servedBatches);
        counters.Add(StoreCount.WriteBatches, _writeRequests);
        counters.Add(StoreCount.Turns, 1);
        (_proposedBatches, _servedBatches, _writeRequests) = (0, 0, 0);
        if (ReferenceEquals(before, after)) return;
        counters.Add(StoreCount.CommittedEntries, (long)after.Commit.Value - (long)before.Commit.Value);
        counters.Add(StoreCount.AppliedEntries, (long)after.Applied.Value - (long)before.Applied.Value);
        counters.Add(StoreCount.RefusedMessages, after.RefusedMessages - before.RefusedMessages);
    }

    /// <summary>
    /// Counts one election per term in which this replica campaigned, whether it wins in the same turn or a later one.
    /// </summary>
    public void CountElection(Replica.Leadership before, Replica.Leadership now)
    {
        bool stands = now.Role is Role.Candidate or Role.Leader;
        bool stood = before.Role is Role.Candidate or Role.Leader && now.Term == before.Term;
        if (stands && !stood) counters.Add(StoreCount.Elections, 1);
        // A transfer skips the pre-vote, and a new group has had no term.
        if (stands && before.Role == Role.PreCandidate && before.Term != Term.Zero) counters.Add(StoreCount.TimeoutElections, 1);
        if (now.Leader != before.Leader && !now.Leader.IsNone) counters.Add(StoreCount.LeaderChanges, 1);
    }
}
