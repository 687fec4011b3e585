using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Keeps a node's data and logs within the memory that its process has. It starts snapshots so that the logs shrink,
/// and decides when writes must wait or fail. Thread-safe.
/// </summary>
internal sealed partial class MemoryGuard(StoreNode node, StoreNodeOptions options, SpaceGuard space) : IMemoryGuard
{
    private const int MostSnapshotsAtOnce = 2;

    /// <summary>With many groups each checkpoint is small, and spends most of its time waiting for flushes.</summary>
    private const int MostCheckpointsAtOnce = 16;

    /// <summary>The file and the flushes of a snapshot cost about as much as this many bytes.</summary>
    private const long SnapshotOverheadBytes = 1 << 20;

    private static readonly TimeSpan RemeasurePeriod = TimeSpan.FromSeconds(20);

    private readonly MemoryPool _pool = options.Memory ?? new MemoryPool(heap: null);
    private readonly StartingMemory _starting = new(node);
    private volatile MemoryBudget? _budget;
    private volatile SpaceState _state;
    private volatile bool _isStopped;
    private long _logLimitBytes = options.Replica.NodeLogBytes;
    private long _lendableBytes;
    private double _bytesPerStoredByte = 1;

    // Invariant: at most one measurement runs at a time, and only that measurement changes the fields below it.
    private bool _isMeasuring;
    private readonly WriteReserve _reserve = new();
    private readonly CopyLoan _loan = new();
    private readonly ChangeAllowance _changes = new();
    private readonly EngineCaches _caches = new(options);
    private TimeSpan _measureAt;
    private TimeSpan _remeasureAt;

    // No measurement is needed before this time, unless entries are applied. It would visit every replica.
    private (long AppliedEntries, TimeSpan Until) _idle;
    private (bool IsFull, bool IsShort) _logged;

    public SpaceState State => _state;

    /// <summary>The last measurement; null if there is no limit.</summary>
    public MemoryBudget? Budget => _budget;

    public long LogLimitBytes => Volatile.Read(ref _logLimitBytes);

    public long ChangedRowBytes => _changes.Bytes;

    public long UnsavedLimitBytes => LogLimitBytes + _changes.Bytes + _changes.GraceBytes;

    public long LendableBytes => Volatile.Read(ref _lendableBytes);

    public bool AreWritesAhead => _state == SpaceState.Shrinking;

    public bool IsStarting => !_starting.IsOver;

    /// <summary>Why the node cannot start with this little memory; null if it can.</summary>
    public string? Failure => _starting.Failure;

    /// <summary>Null unless writes fail because the memory is nearly full.</summary>
    public string? Problem => _budget is { RoomBytes: < 0 } budget
        ? $"its memory is nearly full, so writes are refused: {Describe(budget)}"
        : null;

    /// <summary>Null unless the memory will soon be full.</summary>
    public string? Warning => _budget is { IsTight: true, RoomBytes: >= 0 } budget
        ? $"its memory has room for only {budget.RoomBytes >> 20} MiB more: {Describe(budget)}"
        : null;

    /// <inheritdoc cref="EngineCaches.Notice"/>
    public string? CacheNotice => _caches.Notice;

    private EngineBudget EngineBudget =>
        EngineBudget.Of(options.Replica, options.Memory, _budget?.Nodes ?? 1, _budget?.LimitBytes ?? long.MaxValue);

    private long MaxLogBytes =>
        node.States.Engine is null ? options.Replica.NodeLogBytes : EngineBudget.LogBytes(options.Replica);

    public void Tick(TimeSpan now)
    {
        if (now < _idle.Until && node.Counters[StoreCount.AppliedEntries] == _idle.AppliedEntries
            && !space.AreReplicasArriving) return;
        if (now >= _measureAt && !Interlocked.Exchange(ref _isMeasuring, true)) _ = MeasureAsync(now);
    }

    /// <summary>Returns the node's memory to the other nodes of the process.</summary>
    public void Stop()
    {
        lock (_starting)
        {
            _isStopped = true;
            _pool.Remove(this);
        }
    }

    public void NoteLoaded(GroupId group, long memoryBytes, double share)
    {
        if (_starting.IsOver || !options.Replica.GuardsSpace) return;
        _starting.Note(group, memoryBytes, share);
        if (Measure(Use([])) is { } budget) _starting.RequireFit(budget);
    }

    public IDisposable? TryHoldForSnapshot(long lengthBytes, bool replacesState)
    {
        long bytes = (long)(lengthBytes * Volatile.Read(ref _bytesPerStoredByte));
        long free = _budget is { } budget ? budget.LimitBytes - budget.HeldBytes : long.MaxValue;
        // A replica that has a state must be able to catch up even if the node is over its limit.
        return _pool.TryHold(bytes, free, fitsAlone: replacesState || bytes <= free);
    }

    private static string Describe(MemoryBudget budget) =>
        $"the data takes {budget.DataBytes >> 20} MiB of the {budget.LimitBytes >> 20} MiB that the store may use, " +
        "and the rest is for logs and repairs; delete keys, or add memory or silos";

    private MemoryBudget? Measure(MemoryUse use)
    {
        lock (_starting) return _isStopped ? null : _pool.Measure(this, use, options.Replica.MemoryLimitBytes);
    }

    private MemoryUse Use(Replica[] replicas)
    {
        // Unsaved changes count as log, because a checkpoint frees both.
        long[] data = Array.ConvertAll(replicas, replica => replica.LastingBytes);
        var use = new MemoryUse(data.Sum(), replicas.Sum(FreedBytesOf), data.DefaultIfEmpty().Max(), MaxLogBytes,
            node.States.Engine?.Cache.Bytes ?? 0, IsOnDisk: node.States.Engine is not null);
        return _starting.IsOver ? use : _starting.Include(use);
    }

    private static long FreedBytesOf(Replica replica) => replica.LogBytes + (replica.UnsavedBytes ?? 0);

    private static long ShortenedBytesOf(Replica replica) =>
        FreedBytesOf(replica) - (replica.Snapshots.Taking.KeepsLog ? replica.LogBytes : 0);

    /// <summary>Sets the limits of the changed rows, the caches and the logs.</summary>
    /// <param name="logLimit">What the logs get without borrowing.</param>
    private void SetLimits(MemoryUse use, long logLimit, TimeSpan now)
    {
        long changeLimit = node.States.Engine is null ? 0 : EngineBudget.ChangedRowBytes(options.Replica);
        _changes.Update(now, changeLimit, logLimit, use.LogBytes);
        LimitCaches(use, _budget, now);
        // The logs borrow half of what the cache of rows leaves unused. Checkpoints then come less often, so that
        // a row that is written again and again reaches the engine fewer times.
        long spare = node.States.Engine?.Cache.SpareBytes ?? 0;
        Volatile.Write(ref _logLimitBytes, Math.Min(logLimit + (spare / 2), options.Replica.NodeLogBytes));
    }

    private void LimitCaches(MemoryUse use, MemoryBudget? budget, TimeSpan now)
    {
        int nodes = budget?.Nodes ?? 1;
        _pool.Borrower?.LimitBorrowing(Math.Clamp(budget?.RoomBytes ?? 0, 0, nodes * EngineBudget.PatchBytes));
        if (node.States.Engine is not { } engine) return;
        long borrowed = (_pool.Borrower?.BorrowedBytes ?? 0) / nodes;
        // A limit that is set holds during a copy too, so the caches give what the logs borrow.
        if (options.Replica.MemoryLimitBytes is not null)
            borrowed += Math.Clamp(use.LogBytes - (2 * use.MostLogBytes) - _changes.Bytes, 0, _loan.Bytes);
        _caches.Limit(engine, EngineBudget, nodes, use.DataBytes + borrowed, now);
    }

    private async Task MeasureAsync(TimeSpan now)
    {
        try
        {
            long appliedEntries = node.Counters[StoreCount.AppliedEntries];
            Replica[] replicas = [.. node.Replicas.Where(replica => replica.StopReason is null)];
            _starting.EndIfServing(now);
            MemoryUse use = Use(replicas);
            MemoryBudget? budget = _budget = Measure(use);
            long logLimit = budget?.LogLimitOf(use) ?? use.MostLogBytes;
            SetLimits(use, logLimit, now);
            long stored = replicas.Sum(replica => replica.SnapshotBytes);
            if (stored > SnapshotOverheadBytes && node.States.Engine is null)
                Volatile.Write(ref _bytesPerStoredByte, (double)use.DataBytes / stored);

            long room = budget?.RoomBytes ?? long.MaxValue;
            (long logRoom, bool areOutrun) = await KeepLogsShortAsync(replicas, use, logLimit, now);
            _measureAt = now + SpaceGuard.PauseFor(Math.Min(room, logRoom), replicas.Length);
            Change(areOutrun && room >= 0 ? SpaceState.Shrinking : Judge(budget, now));
            bool mayRest = _state == SpaceState.Enough && logRoom >= 0;
            _idle = (appliedEntries, mayRest ? now + SpaceGuard.LongestPause(replicas.Length) : now);
        }
        finally
        {
            Volatile.Write(ref _isMeasuring, false);
        }
    }

    /// <summary>Begins snapshots once the logs come near the limit that <see cref="SetLimits"/> has set.</summary>
    /// <param name="logLimit">What the logs get without borrowing.</param>
    /// <returns>How much the logs may grow until snapshots begin, and whether writes must wait for them.</returns>
    private async Task<(long RoomBytes, bool AreOutrun)> KeepLogsShortAsync(
        Replica[] replicas, MemoryUse use, long logLimit, TimeSpan now)
    {
        long room = _budget?.RoomBytes ?? long.MaxValue, lent = LogLimitBytes - logLimit;
        // Changed rows count as log only beyond their own allowance.
        long logBytes = use.LogBytes - Math.Min(_changes.Bytes, replicas.Sum(replica => replica.UnsavedBytes ?? 0));
        long free = ((room - (_pool.Borrower?.BorrowedBytes ?? 0)) / (_budget?.Nodes ?? 1)) - _changes.Bytes;
        long kept = Lend(replicas, logBytes, free, now);
        long logRoom = (logLimit * 3 / 4) + lent + kept - logBytes;
        bool shrinks = logRoom < 0 && await ShortenLogsAsync(replicas, -logRoom);
        // While snapshots shorten the logs, writes may go on beyond the limit by as much as there is room for.
        long allowedExcess = Math.Clamp(room, logLimit / 4, logLimit) + _loan.Bytes + _changes.GraceBytes;
        return (logRoom, shrinks && logBytes > LogLimitBytes + allowedExcess);
    }

    /// <returns>How much of the loan the logs take that are kept for followers. Checkpoints cannot shorten those.</returns>
    private long Lend(Replica[] replicas, long logBytes, long roomBytes, TimeSpan now)
    {
        if (node.States.Engine is null) return 0;
        Replica[] keepers = Array.FindAll(replicas, replica => replica.Snapshots.Taking.KeepsLog);
        long copied = replicas.Where(replica => replica.Snapshots.Taking.IsSplitOff).Concat(keepers).Sum(replica => replica.SnapshotBytes);
        _loan.NoteArrived(space.ArrivedBytes, now);
        _loan.Update(now, copied, logBytes, isWithinLimit: logBytes <= LogLimitBytes, roomBytes);
        Volatile.Write(ref _lendableBytes, _loan.MaxBytes / Math.Max(1, keepers.Length));
        return Math.Min(keepers.Sum(replica => replica.LogBytes), _loan.Bytes);
    }

    private SpaceState Judge(MemoryBudget? budget, TimeSpan now)
    {
        if (budget is not { RoomBytes: < 0 } || space.AreReplicasArriving) _reserve.Refill();
        if (budget is not { RoomBytes: < 0 }) return budget is { IsTight: true } ? SpaceState.Tight : SpaceState.Enough;
        if (budget.IsFilledByOthers && now >= _remeasureAt)
        {
            _remeasureAt = now + RemeasurePeriod;
            _pool.Remeasure();
        }
        return _reserve.IsUsedUp(budget.DataBytes, budget.WriteReserveBytes)
            ? SpaceState.MemoryExhausted
            : SpaceState.MemoryFull;
    }

    /// <summary>Shortens the logs that free the most for the least writing. False if none can shrink.</summary>
    private async Task<bool> ShortenLogsAsync(Replica[] replicas, long excessBytes)
    {
        bool isOnDisk = node.States.Engine is not null;
        Replica[] underWay = Array.FindAll(replicas, replica => replica.Snapshots.Taking.IsUnderWay);
        int count = underWay.Length, most = isOnDisk ? MostCheckpointsAtOnce : MostSnapshotsAtOnce;
        if (isOnDisk) excessBytes -= underWay.Sum(ShortenedBytesOf);
        // While a long log is being replaced, a snapshot for a much shorter one is not worth its cost.
        long least = replicas.Select(ShortenedBytesOf).DefaultIfEmpty().Max() / 4;
        foreach (Replica replica in replicas
            .Where(replica => ShortenedBytesOf(replica) > least && !replica.Snapshots.Taking.IsUnderWay)
            .OrderByDescending(replica =>
                (double)ShortenedBytesOf(replica) / (replica.CheckpointBytes + SnapshotOverheadBytes)))
        {
            if (count >= most || excessBytes <= 0) break;
            long bytes = ShortenedBytesOf(replica);
            if (await replica.AskAsync<bool>(static asked => asked.Snapshots.Taking.TryShortenLog()) != true) continue;
            if (!isOnDisk) return true;
            (count, excessBytes) = (count + 1, excessBytes - bytes);
        }
        return count > 0;
    }

    private void Change(SpaceState state)
    {
        if (state == _state) return;
        _state = state;
        space.TellNodes();
        if (state == SpaceState.Shrinking) return;
        string? problem = Problem;
        if (problem is not null && !_logged.IsFull) LogShort(options.Logger, node.Name, problem);
        else if (problem is null && _logged.IsFull) LogRoom(options.Logger, node.Name);
        else if (Warning is { } warning && !_logged.IsShort) LogShort(options.Logger, node.Name, warning);
        _logged = (problem is not null, state != SpaceState.Enough);
    }

    [LoggerMessage(183, LogLevel.Warning, "{Node}: {Problem}")]
    private static partial void LogShort(ILogger logger, NodeName node, string problem);

    [LoggerMessage(184, LogLevel.Warning, "{Node}: its memory has room for writes again")]
    private static partial void LogRoom(ILogger logger, NodeName node);
}
