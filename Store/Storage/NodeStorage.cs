using System.ComponentModel;
using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>A node's storage in a data directory.</summary>
public sealed class NodeStorage : INodeStorage
{
    // On a small disk, the segment size is reduced so that at least this many segments fit. Otherwise the log alone
    // could fill the disk.
    private const int SegmentsPerDisk = 128;
    private const int SmallSegmentBytes = 64 << 10;

    private readonly Journal _journal;
    private readonly WriteAheadLog _log;
    private readonly SnapshotStore _snapshots;
    private readonly ActivityGate _gate;
    private readonly IAsyncDisposable _lock;
    private readonly IDisk _disk;
    private readonly int _segmentBytes;
    private IAsyncDisposable? _ownDisk;
    private DirectoryWatch? _watch;
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _closing;

    private NodeStorage(StoreId storeId, Journal journal, WriteAheadLog log, SnapshotStore snapshots,
        ActivityGate gate, IAsyncDisposable directoryLock, IDisk disk, int segmentBytes)
    {
        StoreId = storeId;
        _disk = disk;
        _segmentBytes = segmentBytes;
        _journal = journal;
        _log = log;
        _snapshots = snapshots;
        _gate = gate;
        _lock = directoryLock;
    }

    public StoreId StoreId { get; }

    public ReadOnlyMemory<byte>? Formation => _journal.Formation;

    public IReadOnlyList<StoredReplica> Replicas => [.. _journal.Groups.Select(FindReplica)];

    public Exception? Failure => _journal.Ended is FencedException ? null : _journal.Ended;

    public TimeSpan StalledFor => _journal.Stall.Length;

    public ulong? Written => _log.Written;

    /// <summary>The locked data directory, in which an engine may keep rows.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IDisk Disk => _disk;

    public TimeSpan SlowestFlush => _journal.Stall.LongestOfLastMinute;

    public StorageStatus Status => new(
        _log.LogBytes, _log.LiveBytes, _snapshots.RecordedCount, StalledFor, Failure);

    /// <summary>
    /// Classifies the content of a directory without changing it. Opening an empty directory, by contrast, would create
    /// a new store.
    /// </summary>
    /// <param name="directory">A directory on that disk. Default: the disk's root directory.</param>
    /// <exception cref="DiskException">The directory cannot be read.</exception>
    internal static async Task<DirectoryContent> InspectAsync(IDisk disk, string directory = "")
    {
        ArgumentNullException.ThrowIfNull(disk);
        return await DataDirectory.InspectAsync(disk, directory);
    }

    /// <summary>
    /// Reads the formation record of a store that another process may have open. Takes no lock and changes nothing. The
    /// result may be an outdated version of the record.
    /// </summary>
    /// <returns>Null if there is no store, or if it has no such record.</returns>
    /// <exception cref="IOException">The store cannot be read, or is damaged.</exception>
    public static async Task<byte[]?> FindFormationAsync(IDisk disk)
    {
        ArgumentNullException.ThrowIfNull(disk);
        return await StoreIdentity.ReadAsync(disk) is { } store ? await FormationSearch.RunAsync(disk, store) : null;
    }

    /// <summary>
    /// Opens a data directory, making a new store if it is empty or does not exist. All recovered data is durable on
    /// return. The caller still owns the disk, and disposes it after the storage.
    /// </summary>
    /// <exception cref="DiskException">The directory is in use, holds other files, or the disk failed.</exception>
    /// <exception cref="CorruptionException">The stored data is damaged; nothing was repaired.</exception>
    /// <exception cref="UnsupportedFileVersionException">A newer program wrote it.</exception>
    /// <exception cref="OutdatedFileVersionException">The program that wrote it is too old.</exception>
    internal static async Task<NodeStorage> OpenAsync(IDisk disk, NodeStorageOptions options)
    {
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentNullException.ThrowIfNull(options);
        IReadOnlyList<string> problems = options.Validate();
        if (problems.Count > 0) throw new ArgumentException(string.Join(" ", problems), nameof(options));
        IAsyncDisposable directoryLock = await DataDirectory.LockAsync(disk);
        try
        {
            return await OpenLockedAsync(disk, await FitToDiskAsync(disk, options), directoryLock);
        }
        catch
        {
            await directoryLock.DisposeAsync();
            throw;
        }
    }

    /// <summary>As <see cref="OpenAsync"/>, but the storage owns the disk and disposes it.</summary>
    /// <param name="disk">Is disposed with the storage, or at once if this throws.</param>
    public static async Task<INodeStorage> OpenOwnedAsync(IDisk disk, StorageContext context)
    {
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentNullException.ThrowIfNull(context);
        try
        {
            NodeStorage storage = await OpenAsync(disk, new NodeStorageOptions
            {
                Time = context.Time,
                Scheduler = context.Scheduler,
                NewStoreId = context.NewStoreId,
                SegmentBytes = context.LogSegmentBytes,
                Logger = context.Logger,
                Faults = context.Faults,
            });
            storage._ownDisk = disk;
            return storage;
        }
        catch
        {
            await disk.DisposeAsync();
            throw;
        }
    }

    public ValueTask WriteFormationAsync(ReadOnlyMemory<byte> formation) => _journal.WriteFormationAsync(formation);

    public ValueTask RewriteFormationAsync(ReadOnlyMemory<byte> formation) => _journal.RewriteFormationAsync(formation);

    public async ValueTask<StorageSpace?> MeasureSpaceAsync()
    {
        _gate.Enter();
        try
        {
            // The log needs three segments: the next one, a prepared one, and one for carried records.
            return await _disk.MeasureSpaceAsync() is { } space
                ? new StorageSpace(space.FreeBytes, space.TotalBytes, 3L * _segmentBytes) : null;
        }
        finally
        {
            _gate.Exit();
        }
    }

    public StoredReplica FindReplica(GroupId group) => _journal.FindReplica(group);

    public async ValueTask<IReplicaStorage> OpenReplicaAsync(GroupId group, ReplicaId replica) =>
        await _journal.OpenReplicaAsync(group, replica);

    public ValueTask RetireReplicaAsync(GroupId group, ReplicaId replica) => _journal.RetireReplicaAsync(group, replica);

    /// <inheritdoc/>
    /// <remarks>The lock on the data directory keeps other processes from opening it.</remarks>
    public bool NeedsConfirming => false;

    public ValueTask ConfirmAsync()
    {
        _gate.ThrowIfClosed(); // The directory's lock is released only after the gate has closed.
        return ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    /// <remarks>
    /// Like an exiting process, this waits for any running disk call. Callers that are waiting for a write to become
    /// durable get a <see cref="FencedException"/>, and the outcome of their writes is unknown.
    /// </remarks>
    public ValueTask CrashAsync() => CloseAsync(drain: false);

    /// <summary>Writes what is queued, then closes.</summary>
    public ValueTask DisposeAsync() => CloseAsync(drain: true);

    private static async ValueTask<NodeStorageOptions> FitToDiskAsync(IDisk disk, NodeStorageOptions options)
    {
        try
        {
            if (await disk.MeasureSpaceAsync() is not { } space) return options;
            long fitting = Math.Max(1, space.TotalBytes / SegmentsPerDisk / SmallSegmentBytes) * SmallSegmentBytes;
            return options with { SegmentBytes = (int)Math.Min(options.SegmentBytes, fitting) };
        }
        catch (DiskException)
        {
            // The disk may still be usable. The node measures the space again later, and logs any failure then.
            return options;
        }
    }

    private static async Task<NodeStorage> OpenLockedAsync(IDisk disk, NodeStorageOptions options,
        IAsyncDisposable directoryLock)
    {
        StoreId? found = await StoreIdentity.ReadAsync(disk);
        StoreId store = found ?? new StoreId(options.NewStoreId());
        if (found is null) await StoreIdentity.CreateAsync(disk, store, options.SegmentBytes);
        // After a process crash, the identity file and the directories may exist only in the page cache.
        else await StoreIdentity.FlushAsync(disk);

        var gate = new ActivityGate();
        RecoveredLog recovered = await new LogRecovery(disk, store, options.Logger, options.Faults).RunAsync();
        try
        {
            SnapshotStore snapshots = await SnapshotStore.OpenAsync(
                disk, recovered.Groups.Values.Select(group => group.Meta.Snapshot).OfType<SnapshotFile>(), gate,
                options);
            var log = new WriteAheadLog(disk, store, options, recovered, gate);
            var journal = new Journal(log, snapshots, new JournalOptions
            {
                Scheduler = options.Scheduler,
                Time = options.Time,
                Logger = options.Logger,
                Faults = options.Faults,
            }, recovered.Groups.Values, recovered.Formation);
            options.Logger.Opened(disk.Description, store, recovered.Groups.Count, recovered.Segments.Count,
                recovered.NextSequence);
            return new NodeStorage(store, journal, log, snapshots, gate, directoryLock, disk, options.SegmentBytes)
            {
                _watch = disk is LocalDisk local
                    ? new DirectoryWatch(local, gate, options.Time, options.Scheduler, journal.End)
                    : null,
            };
        }
        catch
        {
            foreach (LogSegment segment in recovered.Segments) await segment.File.DisposeAsync();
            if (recovered.Prepared is not null) await recovered.Prepared.File.DisposeAsync();
            throw;
        }
    }

    private async ValueTask CloseAsync(bool drain)
    {
        if (drain && Volatile.Read(ref _closing) == 0) await DrainAsync();
        if (Interlocked.Exchange(ref _closing, 1) == 1)
        {
            await _closed.Task;
            return;
        }
        try
        {
            _watch?.Dispose();
            _journal.End(new FencedException("The storage was closed or crashed. Pending writes may or may not be "
                + "durable. Open the storage again."));
            Task idle = _gate.CloseAsync();
            await _journal.QuietAsync();
            await idle;
            await _log.CloseFilesAsync();
        }
        finally
        {
            await _lock.DisposeAsync();
            if (_ownDisk is { } disk) await disk.DisposeAsync();
            _closed.SetResult();
        }
    }

    /// <summary>Completes when everything queued is durable, or the storage has failed.</summary>
    private async ValueTask DrainAsync()
    {
        try
        {
            await _journal.DrainAsync();
            await _log.SettleAsync();
        }
#pragma warning disable CA1031 // Closing must continue after any failure, to release the directory's lock.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _journal.End(failure); // Notifies waiting callers and observers, unless the journal has already ended.
        }
    }
}
