using System.Diagnostics.CodeAnalysis;
using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Receives a snapshot from the leader, and holds the decoded state until the core decides whether to install it.
/// Raft §7. Used only within the replica's turn.
/// </summary>
internal sealed class SnapshotReceiver(Replica replica)
{
    private readonly SnapshotTrouble _trouble = new();
    private SnapshotReceiving? _receiving;

    // The memory that is set aside for the transfer in _receiving.
    private IDisposable? _memory;

    public bool IsIdle => _receiving is null;

    /// <summary>
    /// Why the leader's last snapshot could not be written; null if it was written. Any thread may read this.
    /// </summary>
    public string? Problem => _trouble.Problem;

    private string WorkName => $"copy-{replica.Group}";

    public void OnChunk(ReplicaId from, SnapshotChunk chunk)
    {
        RaftNode core = replica.Core;
        // The core learns of new terms and leaders from heartbeats, never from chunks. A chunk with a different term or
        // leader came too late or too early, and is resent if needed.
        if (chunk.Term != core.Term || from != core.Leader) return;
        TellIfSlow(from, chunk);
        // A complete snapshot is already waiting for the core, which decides on it in this turn.
        if (_receiving is { State: not null }) return;
        if (chunk.Snapshot.Index <= core.CommitIndex && !replica.Faults.Has(FaultPoint.SnapshotOverNewerState))
        {
            Acknowledge(from, chunk, chunk.TotalBytes);
            // The core already has these entries and will only send a reply, so it ignores the configuration argument.
            Offer(from, chunk.Term, chunk.Snapshot, core.Configuration);
            return;
        }
        if (!TryFindReceiving(from, chunk, out SnapshotReceiving? receiving) || TryKeep(receiving, chunk) || receiving.IsWorking)
            return;
        if (chunk.OffsetBytes == receiving.NextOffsetBytes) Take(receiving, chunk);
        else Acknowledge(from, chunk, receiving.NextOffsetBytes);
    }

    /// <summary>
    /// Called when the core has accepted the snapshot. Returns the snapshot's state, which replaces the replica's
    /// state. The next write to storage records the snapshot.
    /// </summary>
    public GroupState Adopt(EntryId snapshot)
    {
        Invariant.Require(_receiving is { State: not null } && _receiving.Snapshot == snapshot,
            $"{replica.Group} {replica.Id}: cannot install snapshot {snapshot}, which has not been fully received");
        GroupState state = _receiving.State;
        _receiving.Installation.Adopt();
        replica.Snapshots.Taking.NoteInstalled(_receiving.TotalBytes);
        _trouble.Forget();
        ReplicaLog.SnapshotInstalled(replica.Logger, replica.Host.Name, replica.Group, replica.Id, snapshot);
        End(_receiving);
        return state;
    }

    /// <summary>Discards a complete snapshot that was offered to the core but not accepted.</summary>
    public void DropRefused()
    {
        if (_receiving is { State: not null, IsWorking: false } refused) End(refused);
    }

    public void Tick()
    {
        // Clear the problem if the replica has caught up without the snapshot that it could not write.
        if (_trouble.Problem is not null && replica.Core.CommitIndex >= _trouble.Last.Index) _trouble.Forget();
        // No further chunk of such a transfer is taken, and its memory must not keep other transfers waiting.
        if (_receiving is { State: null } receiving
            && (receiving.Term != replica.Core.Term || receiving.Snapshot.Index <= replica.Core.CommitIndex))
            End(receiving);
    }

    public void Stop()
    {
        if (_receiving is { } receiving) End(receiving);
    }

    /// <summary>Answers a resent chunk that is still being stored, so that the leader waits for a slow disk.</summary>
    private void TellIfSlow(ReplicaId from, SnapshotChunk chunk)
    {
        if (_receiving is { IsWorking: true } slow && slow.NextOffsetBytes == chunk.OffsetBytes
            && (slow.Term, slow.Snapshot) == (chunk.Term, chunk.Snapshot)
            && replica.Now - slow.WorkBeganAt > replica.Options.SnapshotRetryInterval)
            Acknowledge(from, chunk, chunk.OffsetBytes);
    }

    /// <summary>
    /// Finds or begins the transfer that a chunk belongs to. If neither is possible, it answers the leader and returns
    /// false.
    /// </summary>
    private bool TryFindReceiving(ReplicaId from, SnapshotChunk chunk,
        [NotNullWhen(true)] out SnapshotReceiving? receiving)
    {
        if (_receiving is not null
            && (_receiving.Term != chunk.Term || _receiving.Snapshot != chunk.Snapshot || _receiving.From != from))
            End(_receiving);
        if (_receiving is null && chunk.OffsetBytes != 0 && !_trouble.MustWait(replica.Now))
            Acknowledge(from, chunk, 0);
        else if ((_receiving ??= TryBegin(from, chunk)) is null) Acknowledge(from, chunk, -1);
        receiving = _receiving;
        return receiving is not null;
    }

    /// <summary>Begins a transfer; null if the disk or the memory has no room for it now.</summary>
    private SnapshotReceiving? TryBegin(ReplicaId from, SnapshotChunk chunk)
    {
        if (_trouble.MustWait(replica.Now)) return null;
        long bytes = replica.Host.States.KeepsInMemory(replica.Group)
            ? chunk.TotalBytes
            : Math.Min(chunk.TotalBytes, DiskInstallation.MemoryBytes);
        _memory = replica.Host.Memory.TryHoldForSnapshot(bytes, !replica.State.Descriptor.IsUnknown);
        return _memory is null ? null
            : new(from, chunk, replica.Host.States.BeginInstallation(replica.Storage, chunk, replica.State.Limits));
    }

    /// <summary>Keeps a chunk that has come before its turn. Returns false for any other, or if too many wait.</summary>
    private static bool TryKeep(SnapshotReceiving receiving, SnapshotChunk chunk)
    {
        if (chunk.OffsetBytes <= receiving.NextOffsetBytes || receiving.Early.Count == SnapshotSending.MostChunks
            || receiving.Early.Exists(kept => kept.OffsetBytes == chunk.OffsetBytes))
            return false;
        receiving.Early.Add(chunk);
        return true;
    }

    private void Take(SnapshotReceiving receiving, SnapshotChunk chunk)
    {
        (receiving.IsWorking, receiving.WorkBeganAt) = (true, replica.Now);
        _ = TakePartAsync(receiving, chunk);
    }

    private async Task TakePartAsync(SnapshotReceiving receiving, SnapshotChunk chunk)
    {
        try
        {
            await receiving.Installation.AddAsync(chunk.Data);
            if (chunk.OffsetBytes + chunk.Data.Length == receiving.TotalBytes)
            {
                receiving.State = receiving.Installation.Complete();
                receiving.Configuration = receiving.State.Descriptor.ToConfiguration();
                await receiving.Installation.FinishAsync(chunk.FileChecksum);
            }
            replica.Post(new ContinuationInput(_ => OnPartTaken(receiving, chunk), evenIfStopped: true));
        }
        catch (DiskException e) when (e.Failure is DiskFailure.Full or DiskFailure.InUse)
        {
            replica.Post(
                new ContinuationInput(_ => OnPartNotWritten(receiving, chunk, e.Message), evenIfStopped: true));
        }
        catch (DiskException e)
        {
            replica.Post(new StorageFailedInput(e));
            replica.Post(new ContinuationInput(_ => OnPartRefused(receiving, chunk, e.Message), evenIfStopped: true));
        }
#pragma warning disable CA1031 // Whatever went wrong, the receiver must not wait for ever: the part is refused.
        catch (Exception e)
#pragma warning restore CA1031
        {
            replica.Post(new ContinuationInput(_ => OnPartRefused(receiving, chunk, e.Message), evenIfStopped: true));
        }
    }

    private void OnPartTaken(SnapshotReceiving receiving, SnapshotChunk chunk)
    {
        receiving.IsWorking = false;
        if (receiving.IsEnded)
        {
            End(receiving);
            return;
        }
        receiving.NextOffsetBytes += chunk.Data.Length;
        replica.Host.Counters.Add(StoreCount.SnapshotReceivedBytes, chunk.Data.Length);
        replica.Host.Counters.Work.Note(WorkName, receiving.NextOffsetBytes, receiving.TotalBytes, replica.Now);
        Acknowledge(receiving.From, chunk, receiving.NextOffsetBytes);
        if (receiving.State is null)
        {
            SnapshotChunk? next = receiving.Early.Find(kept => kept.OffsetBytes == receiving.NextOffsetBytes);
            receiving.Early.RemoveAll(kept => kept.OffsetBytes <= receiving.NextOffsetBytes);
            if (next is not null) Take(receiving, next);
            return;
        }
        // Drop the snapshot if it would replace a log that split-off replicas need. The leader will retry.
        if (replica.Snapshots.SplitOff.NeedThisLog())
        {
            replica.Host.CopyPace.Hurry();
            End(receiving);
            return;
        }
        Offer(receiving.From, receiving.Term, receiving.Snapshot, receiving.Configuration);
    }

    private void OnPartRefused(SnapshotReceiving receiving, SnapshotChunk chunk, string reason)
    {
        receiving.IsWorking = false;
        ReplicaLog.SnapshotEnded(replica.Logger, replica.Host.Name, replica.Group, replica.Id, reason);
        if (!receiving.IsEnded) Acknowledge(receiving.From, chunk, -1);
        End(receiving);
    }

    /// <summary>
    /// Called when a chunk could not be written. This replica cannot catch up without the snapshot, so it stays behind
    /// until the disk has room.
    /// </summary>
    private void OnPartNotWritten(SnapshotReceiving receiving, SnapshotChunk chunk, string reason)
    {
        replica.Snapshots.NoteTrouble(_trouble, receiving.Snapshot, "cannot install the leader's snapshot", reason);
        OnPartRefused(receiving, chunk, reason);
    }

    /// <summary>
    /// Offers the snapshot to the core, once the file is complete or turns out not to be needed. The core decides
    /// whether to install it, and answers the leader.
    /// </summary>
    private void Offer(ReplicaId from, Term term, EntryId snapshot, Configuration configuration) =>
        replica.Core.Step(from, new InstallSnapshot(term, snapshot, configuration), replica.Now);

    private void Acknowledge(ReplicaId to, SnapshotChunk chunk, long nextOffset) =>
        replica.Send(to, new SnapshotChunkReply(chunk.Term, chunk.Snapshot, nextOffset));

    private void End(SnapshotReceiving receiving)
    {
        receiving.IsEnded = true;
        if (_receiving == receiving)
        {
            _receiving = null;
            _memory!.Dispose();
            replica.Host.Counters.Work.End(WorkName);
        }
        if (!receiving.IsWorking) _ = receiving.Installation.DisposeAsync().AsTask();
    }
}
