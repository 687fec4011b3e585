using Orleans.Raft.Core;

namespace Orleans.Raft.Simulator;

/// <summary>A replica's log as the checker last saw it.</summary>
internal sealed class SeenLog
{
    public EntryId Last { get; set; }

    /// <summary>The last index that the replica's core considered durable.</summary>
    public LogIndex Durable { get; set; }

    /// <summary>The last index whose entry is only in the snapshot.</summary>
    public LogIndex Compacted { get; set; }

    /// <summary>
    /// The term of each entry, by index. A term may be stale or zero if the checker has not seen its entry since the
    /// replica was last opened.
    /// </summary>
    public List<Term> Terms { get; } = [];
}
