using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>A snapshot being sent to one follower. Driven by the replica's turn.</summary>
/// <param name="mostChunks">How many chunks may be outstanding.</param>
internal sealed class SnapshotSending(ReplicaId to, Term term, IStateTransfer content, int mostChunks)
{
    /// <summary>The most chunks that any leader has outstanding.</summary>
    public const int MostChunks = 6;

    public ReplicaId To { get; } = to;

    public Term Term { get; } = term;

    public IStateTransfer Content { get; } = content;

    public required CopyStart Start { get; init; }

    /// <summary>Everything before this offset is acknowledged.</summary>
    public long OffsetBytes { get; private set; }

    /// <summary>The chunks from <see cref="OffsetBytes"/> on, without a gap. They are kept for resending.</summary>
    public List<SnapshotChunk> Outstanding { get; } = [];

    /// <summary>Where the next chunk to read begins.</summary>
    public long UnreadBytes => Outstanding is [.., var last] ? last.OffsetBytes + last.Data.Length : OffsetBytes;

    /// <summary>How many of the outstanding chunks have been sent.</summary>
    public int Sent { get; set; }

    /// <summary>How many chunks may be in flight now. It is one until the follower has taken a chunk, and after a timeout.
    /// </summary>
    public int Window { get; private set; } = 1;

    /// <summary>Since when the first outstanding chunk waits for its acknowledgement, if it has been sent.</summary>
    public TimeSpan SentAt { get; set; }

    /// <summary>When a chunk was last read or acknowledged.</summary>
    public TimeSpan ProgressAt { get; set; }

    /// <summary>When the follower last said that it is still storing the first outstanding chunk.</summary>
    public TimeSpan? BusyAt { get; set; }

    /// <summary>Whether the transfer has ended. Its content is released once no read is under way.</summary>
    public bool IsEnded { get; set; }

    public bool IsReading { get; set; }

    /// <summary>Continues at the offset that the follower asks for.</summary>
    public void MoveTo(long offset, TimeSpan now)
    {
        int passed = Outstanding.FindIndex(chunk => chunk.OffsetBytes == offset) is >= 0 and var next ? next : Outstanding.Count;
        Outstanding.RemoveRange(0, passed);
        Sent = Math.Max(0, Sent - passed);
        (OffsetBytes, Window, SentAt, ProgressAt) = (offset, offset == 0 ? 1 : mostChunks, now, now);
    }

    /// <summary>Counts all outstanding chunks as lost.</summary>
    public void TimeOut() => (Sent, Window) = (0, 1);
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

    /// <summary>The chunks beyond <see cref="NextOffsetBytes"/> that have arrived.</summary>
    public List<SnapshotChunk> Early { get; } = [];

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
