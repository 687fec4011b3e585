using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Takes snapshots of the replica's own state, and then shortens its log. Raft §7. Used only within the replica's turn.
/// </summary>
internal sealed class SnapshotTaking
{
    /// <summary>A start builds patched rows again. So many of their bytes take about as long as a byte of small writes.</summary>
    private const int BuiltBytesPerLogByte = 128;

    /// <summary>With so few committed entries to apply, it is enough that the memory's guard holds new writes back.</summary>
    private const ulong MostUsualEntries = 8;

    private readonly Replica _replica;
    private readonly TaskScheduler _scheduler;
    private readonly bool _isOnDisk;
    private readonly SnapshotTrouble _trouble = new();

    // Payload bytes of all entries applied so far, and how many there were at the last snapshot.
    private long _logBytesApplied;
    private long _logBytesAtSnapshot;
    // The size of the last snapshot; for rows on disk, that of the state at the last checkpoint.
    private long _lengthBytes;

    // The largest size of the state since the last snapshot began.
    private long _peakStateBytes;

    // The bytes that were built from patches since the last snapshot began.
    private long _builtBytes;

    // The size of the in-memory log, as last reported to the node.
    private long _notedLogBytes;

    // The state that is being stored; null if no snapshot is under way.
    private ICheckpoint? _checkpoint;

    // Set while that checkpoint waits until the replica's own log is durable up to its last entry.
    private (LogIndex Index, TaskCompletionSource Done)? _logWait;

    public SnapshotTaking(Replica replica, TaskScheduler scheduler, bool isSplitOff)
    {
        _replica = replica;
        _scheduler = scheduler;
        IsSplitOff = isSplitOff;
        _isOnDisk = replica.State.Rows.OnDisk is not null;
        _lengthBytes = replica.Storage.Snapshot is not { } file ? 0
            : _isOnDisk ? replica.State.SnapshotBytes
            : file.LengthBytes;
        // Start at a random offset. Otherwise groups with similar write rates would all take their snapshots at the
        // same moment, on all nodes.
        _logBytesAtSnapshot = -(long)(replica.Host.NextRandom() % (ulong)replica.Options.SnapshotLogBytes);
    }

    /// <summary>
    /// Whether this replica was created by a split and its initial state still exists only in the parent replica's log.
    /// If so, it takes a snapshot as soon as it can.
    /// </summary>
    public bool IsSplitOff { get; private set; }

    /// <summary>
    /// Whether the log is kept for a follower that receives rows on disk. Checkpoints follow each other faster than a
    /// large group is sent, so the follower would otherwise need one snapshot after another. Any thread may read this.
    /// </summary>
    public bool KeepsLog { get; private set; }

    public bool IsUnderWay => _checkpoint is not null;

    /// <summary>Whether this replica catches up, and its patches have filled so much memory that it needs a checkpoint first.</summary>
    public bool IsOutrun => _builtBytes > PatchJudge.MostBuiltBytes
        && _replica.Core.CommitIndex.Value > _replica.State.LastApplied.Index.Value + MostUsualEntries
        && Math.Min(_builtBytes, _replica.State.Rows.OnDisk?.UnsavedBytes ?? 0)
            > (_replica.Host.Memory is { AreWritesAhead: false } memory
                ? memory.UnsavedLimitBytes
                : PatchJudge.MostBuiltBytes);

    /// <summary>Why the last snapshot could not be written; null if it was written. Any thread may read this.</summary>
    public string? Problem => _trouble.Problem;

    public bool MustWait => _trouble.MustWait(_replica.Now);

    /// <summary>
    /// The replica's disk usage. Any thread may read this, but outside a turn the numbers may come from different
    /// turns.
    /// </summary>
    public ReplicaSpace Space
    {
        get
        {
            long logBytes = Volatile.Read(ref _logBytesApplied) - Math.Max(0, Volatile.Read(ref _logBytesAtSnapshot));
            return new ReplicaSpace(_replica.SnapshotBytes, Volatile.Read(ref _lengthBytes), logBytes,
                IsDue: logBytes + (Volatile.Read(ref _builtBytes) / BuiltBytesPerLogByte) >= LogBytesToCover
                    || (_replica.Host.HasLongLogs && logBytes >= ShareToCover)
                    || HasManyChanges(_replica.UnsavedBytes))
            {
                WriteBytes = _replica.CheckpointBytes,
            };
        }
    }

    private bool IsHeldByInstallation => _replica.Faults.Has(FaultPoint.InstallationHoldsCheckpoints)
        && _replica.Host.States.Engine?.Spaces.HasInstallation == true;

    /// <summary>How much a snapshot writes that has not changed.</summary>
    private long RewrittenBytes => _isOnDisk ? 0 : _lengthBytes;

    /// <summary>The changed rows on disk that the node has memory for. Each is saved once for many patches.</summary>
    private long KeptChangeBytes => Math.Min(_replica.UnsavedBytes ?? 0, _replica.Host.Memory.ChangedRowBytes);

    /// <summary>The growth of the log, in payload bytes, that justifies a snapshot.</summary>
    private long LogBytesToCover => Math.Max(_replica.Options.SnapshotLogBytes, (RewrittenBytes + KeptChangeBytes) / 2);

    /// <summary>
    /// The log growth that justifies a snapshot while the node's logs together exceed their memory limit.
    /// </summary>
    private long ShareToCover => Math.Max(_replica.Host.LogBytesShare, RewrittenBytes / 2);

    public void NoteApplied(long payloadBytes) => _logBytesApplied += payloadBytes;

    public void NoteBuilt(long bytes) => _builtBytes += bytes;

    /// <summary>Called after a snapshot from the leader has replaced the replica's state.</summary>
    public void NoteInstalled(long lengthBytes)
    {
        _lengthBytes = lengthBytes;
        (_logBytesAtSnapshot, _builtBytes) = (_logBytesApplied, 0);
        _trouble.Forget();
    }

    /// <summary>Tells the node how many log bytes the replica keeps in memory.</summary>
    public void NoteLogBytes()
    {
        long bytes = _replica.StopReason is null ? _replica.Core.LogBytes : 0;
        // A log that is larger than the group takes longer to send than another snapshot.
        KeepsLog = _replica.Snapshots.Sender.NeedsLog() && _isOnDisk && !_replica.Core.IsSilent
            && bytes < (_replica.Host.Memory.LogLimitBytes / 2) + Math.Min(_replica.Host.Memory.LendableBytes, _replica.State.SnapshotBytes);
        if (bytes == _notedLogBytes) return;
        _replica.Host.NoteLogBytes(bytes - _notedLogBytes);
        _notedLogBytes = bytes;
    }

    public void TakeIfDue()
    {
        if (_logWait is { } wait && _replica.Core.DurableIndex >= wait.Index && !IsHeldByInstallation)
        {
            _logWait = null;
            wait.Done.SetResult();
        }
        if (IsSplitOff && _replica.Storage.Snapshot is not null) ForgetBase();
        _peakStateBytes = Math.Max(_peakStateBytes, _replica.State.SnapshotBytes);
        if (IsSplitOff || IsOutrun || _replica.Maintenance.Fills.Applier.NeedsSnapshot
            || (IsWorthTaking() && !_replica.Host.SchedulesSnapshots))
            TryTake();
    }

    /// <summary>
    /// Makes the log in memory shorter, because the node's logs together are too long. Entries that are kept only for
    /// slow followers go first. Returns false if nothing can be done now.
    /// </summary>
    public bool TryShortenLog()
    {
        long before = _replica.Core.LogBytes;
        if (!KeepsLog && before > 2 * Space.LogBytes && _replica.Storage.Snapshot is { } file)
            _replica.Core.Compact(LogIndex.Min(file.Last.Index, _replica.Core.LastApplied));
        return _replica.Core.LogBytes < before || TryTake();
    }

    /// <summary>Begins a snapshot; false if none is possible now, or it would hold nothing new.</summary>
    public bool TryTake()
    {
        LogIndex covered = _replica.Storage.Snapshot?.Last.Index ?? LogIndex.Zero;
        if (IsUnderWay || covered >= _replica.State.LastApplied.Index) return false;
        if (_replica.Snapshots.SplitOff.NeedAppliedEntries() || MustWait) return false;
        Take();
        return true;
    }

    public void Take()
    {
        Invariant.Require(!IsUnderWay, "cannot take a snapshot while another is under way");
        _checkpoint = _replica.Host.States.BeginCheckpoint(_replica.Storage, _replica.State);
        _replica.State.LoadedBytes = 0;
        (_peakStateBytes, _builtBytes) = (0, 0);
        EntryId last = _replica.State.LastApplied;
        // An entry can be committed before it is durable here. After a crash, the rows must not be ahead of the log.
        bool isAhead = _replica.Core.DurableIndex < last.Index && !_replica.Faults.Has(FaultPoint.RowsAheadOfLog);
        if (_checkpoint.WritesInPlace && (isAhead || IsHeldByInstallation))
            _logWait = (last.Index, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        _ = TakeAsync(_checkpoint, _logWait?.Done.Task, last, _logBytesApplied, _replica.State.SnapshotBytes);
        if (_replica.Faults.Has(FaultPoint.LoanEndsBeforeSnapshotIsWritten)) _checkpoint.Dispose();
    }

    /// <summary>Ends a checkpoint that still waits for the log, because the replica has stopped.</summary>
    public void Stop()
    {
        _logWait?.Done.SetException(new FencedException("The replica has stopped."));
        _logWait = null;
    }

    private bool IsWorthTaking() =>
        IsLogLong() || HasShrunk() || HasManyChanges(_replica.State.Rows.OnDisk?.UnsavedBytes);

    /// <summary>
    /// Whether rows on disk have changed much. Small rows take far more memory than their entries. A checkpoint is one
    /// batch, which the engine copies twice, so a group gets only a part of the node's memory for changed rows.
    /// </summary>
    private bool HasManyChanges(long? unsavedBytes)
    {
        long logBytes = _replica.Options.SnapshotLogBytes;
        return unsavedBytes >= (2 * logBytes) + Math.Min(_replica.Host.Memory.ChangedRowBytes / 2, 6 * logBytes);
    }

    /// <summary>
    /// Whether this log has grown enough, or the node's logs exceed their limit and this one exceeds its share. Either
    /// way the snapshot's cost is in proportion to the space it frees.
    /// </summary>
    private bool IsLogLong()
    {
        long growth = _logBytesApplied - _logBytesAtSnapshot;
        // Do not count restored rows: they take as much space in a snapshot as in the log, so nothing would be freed.
        return growth - _replica.State.LoadedBytes + (_builtBytes / BuiltBytesPerLogByte) >= LogBytesToCover
            || (_replica.Host.HasLongLogs && growth >= ShareToCover && _replica.Core.LogBytes > ShareToCover);
    }

    /// <summary>
    /// Whether most of the data was deleted, or a large range of rows on disk. The log and the last snapshot still hold
    /// it.
    /// </summary>
    private bool HasShrunk()
    {
        long bytes = _replica.State.SnapshotBytes, least = _replica.Options.SnapshotLogBytes / 8;
        return _peakStateBytes - bytes >= Math.Max(2 * bytes, least) || _replica.State.Rows.OnDisk?.RemovedBytes > least;
    }

    private async Task TakeAsync(ICheckpoint checkpoint, Task? logWait, EntryId last, long logBytes, long stateBytes)
    {
        // Continue in a separate task, so that building the snapshot never delays the replica's turn.
        await Task.Factory.StartNew(static () => { }, CancellationToken.None, TaskCreationOptions.None, _scheduler);
        try
        {
            if (logWait is not null) await logWait;
            if (await WriteAsync(checkpoint, last) is not { } file) return;
            // From here on, a failure means that the log has failed, which is fatal.
            await _replica.Storage.RecordSnapshotAsync(file);
            EndInTurn(() => OnTaken(file, logBytes, _isOnDisk ? stateBytes : file.LengthBytes));
        }
        catch (FencedException e)
        {
            EndInTurn(() => OnAbandoned(e.Message));
        }
        // Anything else means that the log or the state is broken: this replica must not go on.
#pragma warning disable CA1031
        catch (Exception e)
#pragma warning restore CA1031
        {
            _replica.Post(new StorageFailedInput(e));
            EndInTurn(static () => { });
        }
    }

    /// <summary>
    /// Writes the snapshot file, or returns null if the disk refused it. That is safe, because the file is not recorded
    /// in the log yet and nothing durable depends on it.
    /// </summary>
    private async Task<SnapshotFile?> WriteAsync(ICheckpoint checkpoint, EntryId last)
    {
        try
        {
            return await checkpoint.WriteAsync();
        }
        // An I/O error is not caught here: it is fatal for a snapshot, just as it is for the log.
        catch (DiskException e) when (e.Failure is DiskFailure.Full or DiskFailure.InUse)
        {
            EndInTurn(() => OnNotWritten(last, e.Message));
            return null;
        }
    }

    /// <summary>
    /// Called when a snapshot could not be written. No data is at risk, because the log keeps growing for as long as
    /// the disk has room.
    /// </summary>
    private void OnNotWritten(EntryId last, string reason)
    {
        _replica.Snapshots.Sender.EndAwaiting();
        // The leader may have sent a newer snapshot in the meantime.
        if (_replica.Storage.Snapshot is { } newer && newer.Last.Index >= last.Index) return;
        _replica.Snapshots.NoteTrouble(_trouble, last, "could not write a snapshot, so its log grows", reason);
    }

    private void OnTaken(SnapshotFile file, long logBytes, long lengthBytes)
    {
        _logBytesAtSnapshot = Math.Max(_logBytesAtSnapshot, logBytes);
        _lengthBytes = lengthBytes;
        _trouble.Forget();
        ForgetBase();
        ReplicaLog.SnapshotTaken(
            _replica.Logger, _replica.Host.Name, _replica.Group, _replica.Id, file.Last, lengthBytes);
        CompactLog(file.Last.Index);
        _replica.Snapshots.Sender.StartAwaiting();
    }

    private void OnAbandoned(string reason)
    {
        _replica.Snapshots.Sender.EndAwaiting();
        ReplicaLog.SnapshotEnded(_replica.Logger, _replica.Host.Name, _replica.Group, _replica.Id, reason);
    }

    /// <summary>Ends the checkpoint in a turn, and then acts on its outcome unless the replica has stopped.</summary>
    private void EndInTurn(Action act) => _replica.Post(new ContinuationInput(replica =>
    {
        _checkpoint?.Dispose();
        _checkpoint = null;
        if (replica.StopReason is null) act();
    }, evenIfStopped: true));

    /// <summary>
    /// Releases the initial state from a split, now that the replica has a durable snapshot of its own.
    /// </summary>
    private void ForgetBase()
    {
        if (!IsSplitOff) return;
        IsSplitOff = false;
        _replica.Host.ForgetBase(_replica.Group);
    }

    /// <summary>
    /// Drops entries from the in-memory log. A leader keeps the entries that its followers still need, up to a limit,
    /// so that a follower that is slightly behind needs no snapshot.
    /// </summary>
    private void CompactLog(LogIndex upTo)
    {
        RaftNode core = _replica.Core;
        upTo = LogIndex.Min(upTo, LogIndex.Min(core.LastApplied, core.DurableIndex));
        long kept = 4 * (_replica.Host.HasLongLogs ? ShareToCover : LogBytesToCover);
        if (core.Role == Role.Leader && (core.LogBytes < kept || KeepsLog))
            foreach (Member member in core.Configuration.Members)
                if (core.GetProgress(member.Id) is { } progress) upTo = LogIndex.Min(upTo, progress.Match);
        core.Compact(upTo);
    }
}
