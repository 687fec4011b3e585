using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// A node's write-ahead log, on a disk or in a database, shared by all its groups. Any thread may queue requests. A write
/// loop on the scheduler writes all queued requests as one batch, answers them, and continues with the requests that arrived
/// meanwhile. One run of this loop is called a turn, and only one turn runs at a time.
/// </summary>
internal sealed partial class Journal
{
    private readonly JournalOptions _options;
    private readonly IBatchWriter _writer;
    private readonly SnapshotRegister _snapshots;
    private readonly Gathering? _gathering;

    // Guarded by the lock.
    private readonly Lock _lock = new();
    private readonly ReplicaRegister _replicas;
    private readonly SortedSet<GroupId> _knownGroups = [];
    private readonly List<JournalRequest> _queue = [];
    private readonly TaskCompletionSource _quiet = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _turnRunning;
    private bool _formationTaken;

    // May be read from any thread.
    private volatile Exception? _ended;
    private volatile byte[]? _formation;

    /// <param name="stored">The groups that the writer has already stored.</param>
    /// <param name="formation">The formation record that is stored; null if there is none.</param>
    public Journal(IBatchWriter writer, SnapshotRegister snapshots, JournalOptions options,
        IEnumerable<JournalGroup> stored, byte[]? formation)
    {
        _options = options;
        _writer = writer;
        _snapshots = snapshots;
        if (options.GatherLimit > TimeSpan.Zero)
            _gathering = new Gathering(_lock, options.Time, options.GatherLimit);
        _replicas = new ReplicaRegister(options.Faults);
        foreach (JournalGroup group in stored)
        {
            _knownGroups.Add(group.Group);
            _replicas.Recover(group.Group, group.Meta.Replica, group.Meta.Removed);
        }
        _formation = formation;
        _formationTaken = formation is not null;
        Stall = new Stall(options.Time);
    }

    /// <summary>The formation record that is durable; null if none is.</summary>
    public ReadOnlyMemory<byte>? Formation => _formation is { } formation ? (ReadOnlyMemory<byte>?)formation : null;

    /// <summary>
    /// Why the journal ended; null while it is running. This is a <see cref="FencedException"/> if the storage was
    /// closed or was opened elsewhere, and otherwise the failure that stopped the journal.
    /// </summary>
    public Exception? Ended => _ended;

    /// <summary>How long the batch under way has taken.</summary>
    public Stall Stall { get; }

    /// <summary>Called once when the journal ends, with the reason.</summary>
    public Action<Exception>? OnEnd { get; init; }

    /// <summary>The groups that have stored state, sorted by id.</summary>
    public IReadOnlyList<GroupId> Groups
    {
        get
        {
            lock (_lock) return [.. _knownGroups];
        }
    }

    /// <summary>The group's stored replica with its snapshot, and the highest id among its removed replicas.</summary>
    public StoredReplica FindReplica(GroupId group)
    {
        ReplicaId replica, removed;
        lock (_lock) (replica, removed) = _replicas.IdentityOf(group);
        return new StoredReplica(group, replica, removed, replica.IsNone ? null : _snapshots.RecordedOf(group));
    }

    /// <summary>Fences the older handle, then queues the open request after all of that handle's writes.</summary>
    public async ValueTask<ReplicaStorage> OpenReplicaAsync(GroupId group, ReplicaId id)
    {
        RequireId(id);
        var replica = new ReplicaStorage(group, id, this, _snapshots);
        await EnqueueAsync(new JournalRequest(JournalRequestKind.Open, replica), () => _replicas.Open(replica));
        return replica;
    }

    public async ValueTask WriteFormationAsync(ReadOnlyMemory<byte> formation) => await EnqueueAsync(
        new JournalRequest(JournalRequestKind.Formation, Formation: formation.ToArray()), () =>
        {
            if (_formationTaken)
                throw new InvalidOperationException("A formation is recorded here already; a cluster forms once.");
            _formationTaken = true;
        });

    /// <summary>Replaces what <see cref="WriteFormationAsync"/> recorded.</summary>
    public async ValueTask RewriteFormationAsync(ReadOnlyMemory<byte> formation) => await EnqueueAsync(
        new JournalRequest(JournalRequestKind.Formation, Formation: formation.ToArray()), () =>
        {
            if (!_formationTaken) throw new InvalidOperationException("No formation is recorded here yet.");
        });

    /// <summary>Fences the replica's handle, then queues the removal behind everything that the handle wrote.</summary>
    public async ValueTask RetireReplicaAsync(GroupId group, ReplicaId id)
    {
        RequireId(id);
        await EnqueueAsync(new JournalRequest(JournalRequestKind.Retire, Retired: (group, id)),
            () => _replicas.Retire(group, id));
    }

    public async ValueTask RecordSnapshotAsync(ReplicaStorage replica, SnapshotFile file, bool replaces) =>
        await EnqueueAsync(
            new JournalRequest(JournalRequestKind.RecordSnapshot, replica, Snapshot: file) { Replaces = replaces },
            replica.ThrowIfNotCurrent);

    /// <summary>Completes when everything queued before is durable.</summary>
    public Task DrainAsync() => EnqueueAsync(new JournalRequest(JournalRequestKind.Drain), () => { });

    /// <summary>Refuses a write that is larger than the writer can take.</summary>
    public void RequireSize(PersistRequest write)
    {
        long bytes = _writer.BytesOf(write);
        if (bytes <= _writer.MaxWriteBytes) return;
        throw new ArgumentException(
            $"One write has {bytes} bytes; at most {_writer.MaxWriteBytes} are possible.", nameof(write));
    }

    /// <summary>Queues a replica's write. Nothing happens if its handle is fenced.</summary>
    public void Submit(in JournalRequest write)
    {
        bool startsTurn;
        lock (_lock)
        {
            if (_ended is FencedException || write.Replica!.IsFenced) return;
            write.Replica.TakeNumber(write.Persist!.Number, write.Observer!);
            startsTurn = Add(write);
        }
        if (startsTurn) StartTurn();
    }

    /// <summary>
    /// Ends the journal, so that no further write is acknowledged. Only the first reason is kept. Observers are
    /// notified of the reason unless it is a <see cref="FencedException"/>. In that case they hear nothing, as if the
    /// process had died.
    /// </summary>
    public void End(Exception reason)
    {
        ReplicaStorage[] handles;
        bool isTurnFree;
        lock (_lock)
        {
            handles = [.. _replicas.Handles];
            foreach (ReplicaStorage handle in handles)
            {
                if (reason is FencedException) handle.Fence();
                else if (_ended is null) handle.Stop(reason);
            }
            if (_ended is not null) return;
            _ended = reason;
            _gathering?.Stop();
            isTurnFree = !_turnRunning;
            _turnRunning = true;
        }
        OnEnd?.Invoke(reason);
        if (reason is not FencedException)
        {
            _options.Logger.Failed(reason, _writer.Description);
            foreach (ReplicaStorage handle in handles) handle.Tell(handle.Observer, reason, _options.Logger);
        }
        if (isTurnFree) RefuseAll(reason); // Otherwise the running turn refuses them.
    }

    /// <summary>Completes when the journal has ended and its last turn has finished.</summary>
    public Task QuietAsync() => _quiet.Task;

    private static void RequireId(ReplicaId id)
    {
        if (id.IsNone) throw new ArgumentException("A replica's id must not be 0.", nameof(id));
    }

    /// <param name="check">Runs under the lock; refuses the request by throwing.</param>
    private Task EnqueueAsync(in JournalRequest request, Action check)
    {
        var completion = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        bool startsTurn;
        lock (_lock)
        {
            if (_ended is { } reason) throw reason;
            check();
            startsTurn = Add(request with { Completion = completion });
        }
        if (startsTurn) StartTurn();
        return completion.Task;
    }

    /// <summary>Queues a request. Call it under the lock. True if the caller must start a turn.</summary>
    private bool Add(in JournalRequest request)
    {
        _queue.Add(request);
        _gathering?.Queued(request);
        bool startsTurn = !_turnRunning;
        _turnRunning = true;
        return startsTurn;
    }

    private void StartTurn() => Task.Factory.StartNew(
        RunTurnAsync, CancellationToken.None, TaskCreationOptions.DenyChildAttach, _options.Scheduler);
}
