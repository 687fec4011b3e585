using Orleans.Raft.Core;
using Orleans.Raft.Node;

namespace Orleans.Raft.Simulator;

/// <summary>Everything that the checker has seen of one merge.</summary>
internal sealed class MergeRecord
{
    /// <summary>The group that is taken over; null until a replica is seen to take part in the merge.</summary>
    public GroupId? Source { get; set; }

    /// <summary>The source's frozen state, and the checksum that the target must receive; null if it was not
    /// seen.</summary>
    public (GroupStateSnapshot State, uint Checksum)? Content { get; set; }

    /// <summary>Where the target was first seen to have taken the source; null if this was not seen.</summary>
    public (GroupId Target, NodeName On)? Taken { get; set; }

    /// <summary>Where the target was first seen to have abandoned the merge; null if this was not seen.</summary>
    public NodeName? Abandoned { get; set; }
}
