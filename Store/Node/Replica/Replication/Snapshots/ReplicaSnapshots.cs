using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// A replica's work on snapshots: taking its own, sending them, and receiving the leader's. Used only within the
/// replica's turn, but any thread may read <see cref="Problem"/>.
/// </summary>
internal sealed class ReplicaSnapshots(Replica replica, TaskScheduler scheduler, bool isSplitOff)
{
    public SnapshotTaking Taking { get; } = new(replica, scheduler, isSplitOff);

    public SnapshotSender Sender { get; } = new(replica);

    public SnapshotReceiver Receiver { get; } = new(replica);

    public FlushTimer Flushes { get; } = new(replica);

    /// <summary>
    /// The replicas split off from this one. This replica takes no snapshot until each of them has its own.
    /// </summary>
    public SplitOffReplicas SplitOff { get; } = new(replica);

    public string? Problem => Taking.Problem ?? Receiver.Problem ?? replica.Maintenance.Fills.Applier.Problem;

    /// <summary>Whether no snapshot is under way or still needed, here or in a split-off replica.</summary>
    public bool IsIdle =>
        Sender.IsIdle && Receiver.IsIdle && !Taking.IsUnderWay && Problem is null && !Taking.IsSplitOff
        && !SplitOff.NeedThisLog();

    /// <summary>Handles a peer's message if it is about snapshots; false if it is for the core.</summary>
    public bool TryHandle(ReplicaId from, RaftMessage message)
    {
        switch (message)
        {
            case SnapshotChunk chunk: Receiver.OnChunk(from, chunk); return true;
            case SnapshotChunkReply reply: Sender.OnReply(from, reply); return true;
            // Only the local receiver may offer a snapshot to the core, once it has the file.
            case InstallSnapshot: return true;
            default: return false;
        }
    }

    public void Tick()
    {
        Receiver.Tick();
        Sender.Tick();
    }

    public void Stop()
    {
        Sender.Stop();
        Receiver.Stop();
    }

    public void NoteTrouble(SnapshotTrouble trouble, EntryId last, string problem, string reason)
    {
        TimeSpan wait = trouble.Note(last, $"{replica.Group} {problem}: {reason}", replica.Now);
        ReplicaLog.SnapshotNotWritten(
            replica.Logger, replica.Host.Name, replica.Group, replica.Id, last, problem, wait, reason);
    }
}
