using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Lets one chosen replica of a leaderless group campaign before the random timeouts expire. This spreads the leaders
/// of new groups over the nodes, and keeps leaders in place when the whole cluster restarts. Used only within the
/// replica's turn.
/// </summary>
internal sealed class FirstCampaigns
{
    private const int MostCampaigns = 5;

    // The campaigns left. Peers may start a little later, so the replica tries several times, with growing pauses.
    private int _left;
    private TimeSpan _nextAt;
    private TimeSpan _pause;

    /// <summary>Whether this is the chosen replica, and it has campaigns left.</summary>
    public bool IsExpected => _left > 0;

    /// <summary>When this replica should campaign; null if it is not the chosen one.</summary>
    public static TimeSpan? TimeFor(IReplicaHost host, OwnReplica own, RecoveredReplica recovered)
    {
        if (own.Base is not null && recovered.Snapshot is null)
        {
            // A split-off replica campaigns at once if it is on the node of its parent's leader, which served these
            // keys until now.
            return own.IsBesideLeader ? host.Now : null;
        }
        HardState state = recovered.State.HardState;
        // In a newly formed group, the replica with the lowest id campaigns. These replicas are assigned to the nodes
        // round-robin.
        if (state.Term == Term.Zero)
            return own.Start is { } start && start.Replicas.All(replica => own.Id <= replica.Id) ? host.Now : null;
        // A replica that voted for itself was the leader or a candidate. It waits for an election timeout, because the
        // others refuse votes for that long.
        return state.VotedFor == own.Id ? host.Now + host.ReplicaOptions.ElectionTimeout : null;
    }

    public void Expect(TimeSpan from, TimeSpan heartbeatInterval)
    {
        _left = MostCampaigns;
        _nextAt = from;
        _pause = heartbeatInterval / 2;
    }

    public void Tick(RaftNode core, TimeSpan now)
    {
        if (_left == 0 || now < _nextAt) return;
        if (core.Role == Role.Leader || !core.Leader.IsNone)
        {
            _left = 0;
            return;
        }
        _left--;
        _nextAt = now + _pause;
        _pause *= 2;
        core.CampaignNow(now);
    }
}
