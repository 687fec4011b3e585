using System.ComponentModel;

namespace Orleans.Raft.Core;

/// <summary>A message to send.</summary>
internal readonly record struct OutboundMessage(ReplicaId To, RaftMessage Message);

/// <summary>A read that may be served as soon as <paramref name="Index"/> is applied.</summary>
internal readonly record struct ReadReady(ulong RequestId, LogIndex Index);

/// <summary>One numbered write to a replica's storage; atomic: after a crash all of it is there or none.</summary>
/// <param name="Number">Grows by one per write; completions come in this order.</param>
/// <param name="HardState">Replaces the stored hard state; null if that is unchanged.</param>
/// <param name="Snapshot">
/// The last entry of a snapshot whose file the driver has received; null if there is none. The snapshot replaces the
/// state up to that entry, and the whole log.
/// </param>
/// <param name="Entries">Contiguous. The first one truncates whatever the stored log has from its index on. May be
/// empty.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PersistRequest(
    ulong Number, HardState? HardState, EntryId? Snapshot, ReadOnlyMemory<LogEntry> Entries);

/// <summary>
/// The work that a <c>RaftNode</c> has asked for since the last <c>TakeReady</c>. It may all be done at once and in any
/// order, except that writes must reach the storage in the order of their numbers. The node holds back anything that
/// must wait for the disk until <c>RaftNode.PersistCompleted</c>. The instance is reused: read it before the node's
/// next input.
/// </summary>
internal sealed class Ready
{
    public List<OutboundMessage> Messages { get; } = [];

    /// <summary>The write to submit, or null.</summary>
    public PersistRequest? Write { get; internal set; }

    public List<ReadReady> ReadsReady { get; } = [];

    /// <summary>Reads that cannot be served because leadership was lost or the leader refused; their callers may
    /// retry.</summary>
    public List<ulong> ReadsFailed { get; } = [];

    /// <summary>Followers that need a snapshot. The driver sends it and reports the end by
    /// <c>RaftNode.ReportSnapshotEnded</c>, whether it arrived or not.</summary>
    public List<ReplicaId> SnapshotsToSend { get; } = [];

    /// <summary>
    /// A heartbeat round that the leader itself must confirm; 0 if none. The driver first checks that the replica still
    /// owns its storage.
    /// </summary>
    public ulong RoundToConfirm { get; internal set; }

    /// <summary>The configuration in force if it has just changed or been committed; else null.</summary>
    public ConfigurationInForce? Configuration { get; internal set; }

    internal void Clear()
    {
        Messages.Clear();
        Write = null;
        ReadsReady.Clear();
        ReadsFailed.Clear();
        SnapshotsToSend.Clear();
        RoundToConfirm = 0;
        Configuration = null;
    }
}

/// <param name="Index">The index of the entry or snapshot that brought the configuration.</param>
/// <param name="IsCommitted">Whether it is known to be committed. If not, a new leader may still undo it.</param>
internal sealed record ConfigurationInForce(Configuration Configuration, LogIndex Index, bool IsCommitted);

/// <summary>The outcome of a proposal.</summary>
internal enum ProposeOutcome
{
    Appended,

    /// <summary>This replica does not lead; nothing was appended.</summary>
    NotLeader,

    /// <summary>
    /// Too many entries are uncommitted or unflushed, or leadership is being transferred; nothing was appended.
    /// </summary>
    Busy,
}
