using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// A snapshot being sent to one follower, with one chunk in flight at a time. Driven by the replica's turn.
/// </summary>
internal sealed class SnapshotSending(ReplicaId to, Term term, IStateTransfer content)
{
    public ReplicaId To { get; } = to;

    public Term Term { get; } = term;

    public IStateTransfer Content { get; } = content;

    /// <summary>The offset of the outstanding chunk. Everything before it is acknowledged.</summary>
    public long OffsetBytes { get; set; }

    /// <summary>The outstanding chunk, kept for resending; null while it is being read from disk.</summary>
    public SnapshotChunk? Outstanding { get; set; }

    /// <summary>When the outstanding chunk was last sent; null if it has not been sent yet.</summary>
    public TimeSpan? SentAt { get; set; }

    /// <summary>When a chunk was last read or acknowledged.</summary>
    public TimeSpan ProgressAt { get; set; }

    /// <summary>When the follower last said that it is still storing the outstanding chunk.</summary>
    public TimeSpan? BusyAt { get; set; }

    /// <summary>Whether the transfer has ended. Its content is released once no read is under way.</summary>
    public bool IsEnded { get; set; }

    public bool IsReading { get; set; }
}

/// <summary>A snapshot arriving from the leader, stored and decoded as it comes.</summary>
internal sealed class SnapshotReceiving(ReplicaId from, SnapshotChunk first, IStateInstallation installation)
{
    public ReplicaId From { get; } = from;

    public Term Term { get; } = first.Term;

    public EntryId Snapshot { get; } = first.Snapshot;

    public long TotalBytes { get; } = first.TotalBytes;

    public IStateInstallation Installation { get; } = installation;

    public long NextOffsetBytes { get; set; }

    /// <summary>Invariant: while true, only the asynchronous work touches <see cref="Installation"/>.</summary>
    public bool IsWorking { get; set; }

    /// <summary>When the work on the latest chunk began.</summary>
    public TimeSpan WorkBeganAt { get; set; }

    public bool IsEnded { get; set; }

    /// <summary>The decoded state, once the file is complete.</summary>
    public GroupState? State { get; set; }

    /// <summary>The group's configuration as of the snapshot, once the file is complete.</summary>
    public Configuration Configuration { get; set; } = Configuration.None;
}
