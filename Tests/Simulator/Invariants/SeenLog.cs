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
    /// The terms of the entries, by index. Only the terms after the first entry seen in the replica's current instance
    /// are valid.
    /// </summary>
    public List<Term> Terms { get; } = [];
}
