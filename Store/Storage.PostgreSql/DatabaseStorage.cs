using Orleans.Raft.Core;

namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>
/// A node's storage in a "slot", the database schema that takes the place of a data directory. An instance works until
/// the slot is opened again, by this or another process. If the database is unreachable or rejects writes, calls are
/// retried until they succeed.
/// </summary>
internal sealed class DatabaseStorage : INodeStorage
{
    private readonly SlotSession _session;
    private readonly Journal _journal;
    private readonly TableWriter _tables;
    private readonly SnapshotTable _snapshots;
    private readonly Confirmations _confirmations;
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _closing;

    private DatabaseStorage(SlotSession session, Journal journal, TableWriter tables, SnapshotTable snapshots)
    {
        _session = session;
        _journal = journal;
        _tables = tables;
        _snapshots = snapshots;
        _confirmations = new Confirmations(session);
    }

    public StoreId StoreId => _session.StoreId;

    /// <summary>A counter that increases each time the slot is opened, and so identifies this instance.</summary>
    public ulong Incarnation => _session.Incarnation;

    public ReadOnlyMemory<byte>? Formation => _journal.Formation;

    public IReadOnlyList<StoredReplica> Replicas => [.. _journal.Groups.Select(FindReplica)];

    /// <inheritdoc/>
    /// <remarks>A <see cref="FencedException"/> if the slot was opened elsewhere.</remarks>
    public Exception? Failure => Volatile.Read(ref _closing) == 0 ? _session.Ended : null;

    public TimeSpan StalledFor => _journal.Stall.Length > _confirmations.Stall.Length
        ? _journal.Stall.Length
        : _confirmations.Stall.Length;

    /// <inheritdoc/>
    public string? WaitsFor => StalledFor == TimeSpan.Zero ? null
        : Trouble ?? $"{_session.Database.Description} does not answer";

    /// <inheritdoc/>
    /// <remarks>All bytes are reported as live, because the database removes dead rows itself.</remarks>
    public StorageStatus Status => new(
        _tables.LiveBytes, _tables.LiveBytes, _snapshots.RecordedCount, StalledFor, Failure);

    public bool NeedsConfirming => true;

    public TimeSpan SlowestFlush => _journal.Stall.LongestOfLastMinute;

    /// <summary>
    /// Opens a slot and fences all instances that opened it earlier. The storage takes ownership of the database and
    /// disposes it, even if this method throws.
    /// </summary>
    /// <exception cref="DatabaseException">The database does not answer, or refuses. Another attempt may succeed,
    /// unless the failure is final.</exception>
    /// <exception cref="CorruptionException">The stored data is damaged; nothing was repaired.</exception>
    public static async Task<DatabaseStorage> OpenAsync(ISlotDatabase database, DatabaseStorageOptions options)
    {
        ArgumentNullException.ThrowIfNull(database);
        ArgumentNullException.ThrowIfNull(options);
        try
        {
            IReadOnlyList<string> problems = options.Validate();
            if (problems.Count > 0) throw new ArgumentException(string.Join(" ", problems), nameof(options));
            SlotContent content = await database.OpenAsync();
            SortedDictionary<GroupId, GroupRows> groups = SlotRecovery.Check(database.Description, content);
            await database.DeleteUnrecordedAsync(content.Incarnation); // Reached only if no damage was found.
            var session = new SlotSession(database, content, options);
            var snapshots = new SnapshotTable(session);
            foreach (GroupRows group in groups.Values)
            {
                if (group.Snapshot is { } snapshot) snapshots.Recover(snapshot);
            }
            var tables = new TableWriter(session, snapshots, groups, content.LastFlush);
            var journal = new Journal(tables, snapshots, new JournalOptions
            {
                Scheduler = options.Scheduler,
                Time = options.Time,
                Logger = options.Logger,
                GatherLimit = options.GatherLimit,
            }, groups.Values, content.Formation?.Data.ToArray())
            {
                OnEnd = session.End,
            };
            session.OnEnd = journal.End;
            options.Logger.SlotOpened(database.Description, content.StoreId, content.Incarnation, groups.Count,
                content.LastFlush);
            return new DatabaseStorage(session, journal, tables, snapshots);
        }
        catch
        {
            await database.DisposeAsync();
            throw;
        }
    }

    public ValueTask WriteFormationAsync(ReadOnlyMemory<byte> formation) => _journal.WriteFormationAsync(formation);

    public ValueTask RewriteFormationAsync(ReadOnlyMemory<byte> formation) => _journal.RewriteFormationAsync(formation);

    public StoredReplica FindReplica(GroupId group) => _journal.FindReplica(group);

    public async ValueTask<IReplicaStorage> OpenReplicaAsync(GroupId group, ReplicaId replica) =>
        await _journal.OpenReplicaAsync(group, replica);

    public ValueTask RetireReplicaAsync(GroupId group, ReplicaId replica) => _journal.RetireReplicaAsync(group, replica);

    /// <inheritdoc/>
    /// <remarks>Null without <see cref="DatabaseStorageOptions.QuotaBytes"/>.</remarks>
    public ValueTask<StorageSpace?> MeasureSpaceAsync()
    {
        if (_session.Options.QuotaBytes is not { } quota) return default;
        long used = _tables.LiveBytes + Replicas.Sum(replica => replica.Snapshot?.LengthBytes ?? 0);
        return new(new StorageSpace(Math.Max(0, quota - used), quota, LogReserveBytes: 0));
    }

    public ValueTask ConfirmAsync() => _confirmations.ConfirmAsync();

    /// <inheritdoc/>
    /// <remarks>
    /// As when a process dies, a flush in progress may still be applied, either completely or not at all. Callers that
    /// are waiting for a write to become durable get a <see cref="FencedException"/>, and the outcome of their writes
    /// is unknown.
    /// </remarks>
    public ValueTask CrashAsync() => CloseAsync();

    /// <summary>
    /// Waits up to <see cref="DatabaseStorageOptions.ClosingLimit"/> for queued writes to finish, then closes.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (Volatile.Read(ref _closing) == 0 && _session.Ended is null) await DrainWithinLimitAsync();
        await CloseAsync();
    }

    /// <summary>Completes when all that was queued is durable.</summary>
    internal Task DrainAsync() => _journal.DrainAsync();

    /// <summary>Why the database has not answered yet; null if no call is pending, or the reason is unknown.</summary>
    internal string? Trouble => _journal.Stall.Trouble ?? _confirmations.Stall.Trouble;

    /// <summary>How many removals of superseded snapshots are under way.</summary>
    internal int Removals => _snapshots.Removals;

    private async ValueTask DrainWithinLimitAsync()
    {
        var over = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using ITimer timer = _session.Options.Time.CreateTimer(
            _ => over.TrySetResult(), null, _session.Options.ClosingLimit, Timeout.InfiniteTimeSpan);
        _ = ForwardDrainAsync(over);
        await over.Task;
    }

    private async Task ForwardDrainAsync(TaskCompletionSource over)
    {
        try
        {
            await _journal.DrainAsync();
        }
#pragma warning disable CA1031 // The failure has already been reported, and closing must continue.
        catch (Exception) when (_session.Ended is not null)
#pragma warning restore CA1031
        {
        }
        over.TrySetResult();
    }

    private async ValueTask CloseAsync()
    {
        if (Interlocked.Exchange(ref _closing, 1) == 1)
        {
            await _closed.Task;
            return;
        }
        try
        {
            _session.Close();
            await _session.Database.DisposeAsync(); // Aborts the calls under way.
            await _journal.QuietAsync();
        }
        finally
        {
            _closed.SetResult();
        }
    }
}
