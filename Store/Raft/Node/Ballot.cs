namespace Orleans.Raft.Core;

/// <summary>The answers to one campaign's requests for votes or pre-votes.</summary>
internal sealed class Ballot
{
    private readonly HashSet<ReplicaId> _granted = [];
    private readonly HashSet<ReplicaId> _refused = [];

    /// <summary>Records an answer; false if it is a repeat.</summary>
    public bool Add(ReplicaId from, bool granted) => (granted ? _granted : _refused).Add(from);

    public bool IsWon(VoterSet voters) => voters.IsQuorum(_granted);

    public bool IsLost(VoterSet voters) => voters.IsRefused(_refused);

    public void Clear()
    {
        _granted.Clear();
        _refused.Clear();
    }
}
