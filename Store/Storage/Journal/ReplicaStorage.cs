using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// A handle to a replica's storage, on a disk or in a database. Each time the replica is opened, it gets a new handle.
/// The handle tracks its own validity, the recovered state, and the observer of its writes.
/// </summary>
internal sealed class ReplicaStorage(GroupId group, ReplicaId id, Journal journal, SnapshotRegister snapshots)
    : IReplicaStorage
{
    private volatile bool _fenced;
    private volatile Exception? _stopped;
    private volatile RecoveredReplica? _recovered;
    private ulong _lastNumber;
    private IPersistenceObserver? _told;

    public GroupId Group => group;

    public ReplicaId Replica => id;

    public ulong Incarnation { get; private set; }

    public bool IsCurrent => !_fenced && _stopped is null;

    public RecoveredReplica Recovered => _recovered
        ?? throw new InvalidOperationException(
            "The recovered state is available only after the replica is opened and before its first write.");

    public SnapshotFile? Snapshot =>
        snapshots.RecordedOf(group) is { } file && file.Replica == id ? file : null;

    /// <summary>Whether a newer handle exists, the replica was removed, or the storage was closed.</summary>
    internal bool IsFenced => _fenced;

    /// <summary>
    /// Why this handle's queued requests must not be written; null if they may be. Fencing does not set it, because
    /// requests queued before the fencing are still written.
    /// </summary>
    internal Exception? Refusal => _stopped;

    /// <summary>
    /// The observer of the last write. It is notified of a storage failure even if no write is pending.
    /// </summary>
    internal IPersistenceObserver? Observer { get; private set; }

    public void Submit(PersistRequest request, IPersistenceObserver observer)
    {
        ArgumentNullException.ThrowIfNull(request);
        ArgumentNullException.ThrowIfNull(observer);
        journal.RequireSize(request);
        RequireContiguous(request.Entries.Span);
        _recovered = null; // The Raft core owns this state now. Keeping it would hold compacted entries in memory.
        SnapshotFile? installed = null;
        if (request.Snapshot is { } last && !_fenced)
        {
            installed = snapshots.FindFinished(group, last);
            Invariant.Require(installed is not null,
                $"{group} cannot install snapshot {last}: there is no finished file for it");
        }
        journal.Submit(new JournalRequest(JournalRequestKind.Persist, this, request, observer, installed));
    }

    public ValueTask<ISnapshotWriter> CreateSnapshotAsync(EntryId last)
    {
        ThrowIfNotCurrent();
        return snapshots.CreateAsync(this, last);
    }

    public ValueTask RecordSnapshotAsync(SnapshotFile file) => RecordAsync(file, replaces: false);

    public ValueTask ReplaceSnapshotAsync(SnapshotFile file) => RecordAsync(file, replaces: true);

    public ValueTask<ISnapshotReader> OpenSnapshotAsync(SnapshotFile file)
    {
        ThrowIfNotCurrent();
        RequireOwn(file);
        return snapshots.OpenAsync(file);
    }

    internal void ThrowIfNotCurrent()
    {
        if (_stopped is { } reason) throw reason;
        if (_fenced)
        {
            throw new FencedException(
                $"This handle to {group} (incarnation {Incarnation}) is no longer valid: the replica was reopened, the "
                + "replica was removed, or its storage was closed.");
        }
    }

    internal void Fence() => _fenced = true;

    internal void Stop(Exception reason) => _stopped = reason;

    internal void SetOpened(ulong incarnation, RecoveredReplica recovered)
    {
        Incarnation = incarnation;
        _recovered = recovered;
    }

    /// <summary>Takes note of a write that is queued. Call it under the journal's lock.</summary>
    internal void TakeNumber(ulong number, IPersistenceObserver observer)
    {
        Invariant.Require(number > _lastNumber,
            $"write {number} of {group} came after write {_lastNumber}, but write numbers must increase");
        _lastNumber = number;
        Observer = observer;
    }

    /// <summary>Tells an observer, once, that the storage has failed. The observer of a fenced handle is never
    /// told.</summary>
    internal void Tell(IPersistenceObserver? observer, Exception failure, ILogger logger)
    {
        if (observer is null || _fenced || _told == observer) return;
        _told = observer;
        try
        {
            observer.StorageFailed(failure);
        }
#pragma warning disable CA1031 // The remaining observers must still be notified.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            logger.ObserverFailed(exception, group);
        }
    }

    private static void RequireContiguous(ReadOnlySpan<LogEntry> entries)
    {
        for (int i = 0; i < entries.Length; i++)
        {
            Invariant.Require(entries[i].Index.Value == entries[0].Index.Value + (ulong)i && entries[i].Index.Value > 0,
                $"the entries of a write must have consecutive, positive indexes, "
                + $"but this write starts at {entries[0].Index} and has {entries[i].Index} at position {i}");
        }
    }

    private ValueTask RecordAsync(SnapshotFile file, bool replaces)
    {
        ThrowIfNotCurrent();
        RequireOwn(file);
        if (snapshots.IsSuperseded(file)) return ValueTask.CompletedTask;
        // Check IsSuperseded again: a snapshot from the leader may supersede this one at any moment, which removes this
        // one's file.
        Invariant.Require(snapshots.IsFinished(file) || snapshots.IsSuperseded(file),
            $"{group} cannot record snapshot {file.Last}: there is no finished file for it");
        return journal.RecordSnapshotAsync(this, file, replaces);
    }

    private void RequireOwn(SnapshotFile file)
    {
        ArgumentNullException.ThrowIfNull(file);
        if (file.Group != group || file.Replica != id)
        {
            throw new ArgumentException($"The snapshot belongs to {file.Group} {file.Replica}, not to {group} {id}.",
                nameof(file));
        }
    }
}
