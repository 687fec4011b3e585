using Orleans.Raft.Core;

namespace Orleans.Raft.Simulator;

/// <summary>The votes and acknowledgements that a replica has sent. They must survive its restarts.</summary>
internal sealed class ReplicaPromises
{
    /// <summary>The votes that the replica sent, by term.</summary>
    public Dictionary<Term, ReplicaId> Votes { get; } = [];

    /// <summary>The highest term in which the replica has voted or acknowledged entries.</summary>
    public Term HighestTerm { get; set; }

    /// <summary>The last entry that the replica acknowledged to the leader of <see cref="AcknowledgedIn"/>.</summary>
    public EntryId Acknowledged { get; set; }

    public Term AcknowledgedIn { get; set; }
}
