using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// Measures a node's memory, and keeps each part within its <see cref="MemoryShares"/>. It starts snapshots so that the
/// logs shrink, and decides when writes must wait or fail. Thread-safe.
/// </summary>
internal sealed partial class MemoryGuard(StoreNode node, StoreNodeOptions options, SpaceGuard space) : IMemoryGuard
{
    private const int MostSnapshotsAtOnce = 2;

    /// <summary>With many groups each checkpoint is small, and spends most of its time waiting for flushes.</summary>
    private const int MostCheckpointsAtOnce = 16;

    /// <summary>The file and the flushes of a snapshot cost about as much as this many bytes.</summary>
    private const long SnapshotOverheadBytes = 1 << 20;

    /// <summary>What an idle replica takes beside its state and its log.</summary>
    private const long ReplicaOverheadBytes = 32 << 10;

    private static readonly TimeSpan RemeasurePeriod = TimeSpan.FromSeconds(20);

    private readonly MemoryPool _pool = options.Memory ?? new MemoryPool(heap: null);
    private readonly StartingMemory _starting = new(node);
    private volatile MemoryBudget? _budget;
    private volatile Limits _limits = new(FirstShares(options));
    private volatile SpaceState _state;
    private volatile bool _isStopped;
    private double _bytesPerStoredByte = 1;

    // Invariant: at most one measurement runs at a time, and only that measurement changes the fields below it.
    private bool _isMeasuring;
    private readonly WriteReserve _reserve = new();
    private readonly CopyLoan _loan = new();
    private readonly EngineCaches _caches = new(options);
    private TimeSpan _measureAt;
    private TimeSpan _remeasureAt;

    // No measurement is needed before this time, unless entries are applied. It would visit every replica.
    private (long AppliedEntries, TimeSpan Until) _idle;
    private (bool IsFull, bool IsShort) _logged;

    public SpaceState State => _state;

    /// <summary>The last measurement; null if there is no limit.</summary>
    public MemoryBudget? Budget => _budget is { IsLimited: true } budget ? budget : null;

    public ChangeBudget Changes { get; } = new(FirstShares(options).WatchBytes);

    public RequestBudget Requests { get; } = new(FirstShares(options).RequestBytes);

    public long LogLimitBytes => _limits.Shares.LogBytes;

    public long ChangedRowBytes => _limits.Shares.ChangedRowBytes;

    public long UnsavedLimitBytes => _limits.Shares.PoolBytes + _limits.GraceBytes;

    public long LendableBytes => _limits.LendableBytes;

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
        long free = _budget is { } budget ? budget.FreeBytes - budget.HeldBytes : long.MaxValue;
        // A replica that has a state must be able to catch up even if the node is over its limit.
        return _pool.TryHold(bytes, free, fitsAlone: replacesState || bytes <= free);
    }

    private static string Describe(MemoryBudget budget) =>
        $"the data takes {budget.DataBytes >> 20} MiB of the {budget.LimitBytes >> 20} MiB that the store may use, " +
        "and the rest is for logs and repairs; delete keys, or add memory or silos";

    /// <summary>The shares until the first measurement, and of a node that does not guard its space.</summary>
    private static MemoryShares FirstShares(StoreNodeOptions options) => MemoryShares
        .OnDisk(options.Replica, options.Memory?.HeapBytes, nodes: 1)
        .ForRowsInMemory(options.Replica.NodeLogBytes, roomBytes: long.MaxValue);

    private static long PooledBytesOf(Replica replica) => replica.LogBytes + (replica.UnsavedBytes ?? 0);

    private static long ShortenedBytesOf(Replica replica) =>
        PooledBytesOf(replica) - (replica.Snapshots.Taking.KeepsLog ? replica.LogBytes : 0);

    /// <summary>What a replica takes beside its state, its log and the requests that wait.</summary>
    private static long OverheadBytesOf(Replica replica) =>
        ReplicaOverheadBytes + replica.Maintenance.Changed.MemoryBytes + replica.Maintenance.Unshipped.MemoryBytes;

    /// <returns>Null once the node has stopped.</returns>
    private MemoryBudget? Measure(MemoryUse use)
    {
        lock (_starting) return _isStopped ? null : _pool.Measure(this, use, options.Replica);
    }

    private MemoryUse Use(Replica[] replicas)
    {
        long[] data = Array.ConvertAll(replicas, replica => replica.LastingBytes);
        EngineAccess? engine = node.States.Engine;
        var use = new MemoryUse(data.Sum(), replicas.Sum(PooledBytesOf), data.DefaultIfEmpty().Max(),
            Changes.Bytes + (engine?.CacheBytes ?? 0), _loan.Bytes, IsOnDisk: engine is not null);
        return _starting.IsOver ? use : _starting.Include(use);
    }

    private async Task MeasureAsync(TimeSpan now)
    {
        try
        {
            long appliedEntries = node.Counters[StoreCount.AppliedEntries];
            Replica[] replicas = [.. node.Replicas.Where(replica => replica.StopReason is null)];
            _starting.EndIfServing(now);
            MemoryUse use = Use(replicas);
            if ((_budget = Measure(use)) is not { } budget) return;
            long stored = replicas.Sum(replica => replica.SnapshotBytes);
            if (stored > SnapshotOverheadBytes && !use.IsOnDisk)
                Volatile.Write(ref _bytesPerStoredByte, (double)use.DataBytes / stored);

            (long logRoom, bool areOutrun) = await KeepSharesAsync(replicas, use, budget, now);
            _measureAt = now + SpaceGuard.PauseFor(Math.Min(budget.RoomBytes, logRoom), replicas.Length);
            Change(areOutrun && budget.RoomBytes >= 0 ? SpaceState.Shrinking : Judge(budget, now));
            bool mayRest = _state == SpaceState.Enough && logRoom >= 0;
            _idle = (appliedEntries, mayRest ? now + SpaceGuard.LongestPause(replicas.Length) : now);
        }
        finally
        {
            Volatile.Write(ref _isMeasuring, false);
        }
    }

    /// <summary>Sets all limits, and begins snapshots if the pool has reached its own.</summary>
    /// <returns>How much the pool may grow until snapshots begin, and whether writes must wait for them.</returns>
    private async Task<(long RoomBytes, bool AreOutrun)> KeepSharesAsync(
        Replica[] replicas, MemoryUse use, MemoryBudget budget, TimeSpan now)
    {
        MemoryShares shares = budget.SharesOf(use);
        long logs = use.PooledBytes - replicas.Sum(replica => replica.UnsavedBytes ?? 0);
        // Checkpoints cannot shorten the logs that are kept for followers.
        Replica[] keepers = Array.FindAll(replicas, replica => replica.Snapshots.Taking.KeepsLog);
        bool isWithinLimit = logs <= shares.LogBytes && use.PooledBytes <= shares.PoolBytes;
        if (use.IsOnDisk) Lend(replicas, use.PooledBytes, isWithinLimit, budget, now);
        Limits limits = _limits = (use.IsOnDisk ? _limits.FadeTo(shares, use.PooledBytes, now) : new Limits(shares))
            with { LendableBytes = _loan.MaxBytes / Math.Max(1, keepers.Length) };
        long excess = -shares.RoomUntilWritesWait(logs, use.PooledBytes);
        LimitCaches(replicas, use, excess, budget, now);

        long kept = Math.Min(keepers.Sum(replica => replica.LogBytes), _loan.Bytes);
        long room = shares.RoomUntilCheckpoints(logs, use.PooledBytes) + kept;
        bool shrinks = room < 0 && await ShortenLogsAsync(replicas, -room);
        return (room, shrinks && excess > _loan.Bytes + limits.GraceBytes);
    }

    private void Lend(Replica[] replicas, long pooledBytes, bool isWithinLimit, MemoryBudget budget, TimeSpan now)
    {
        long copied = replicas.Where(replica => replica.Snapshots.Taking is { IsSplitOff: true } or { KeepsLog: true })
            .Sum(replica => replica.SnapshotBytes);
        long spare = (budget.LoanRoomBytes - _pool.BorrowedBytes) / budget.Nodes;
        _loan.NoteArrived(space.ArrivedBytes, now);
        _loan.Update(now, copied, pooledBytes, isWithinLimit, spare);
    }

    /// <param name="excessBytes">By how much the pool exceeds the level at which writes wait without a loan.</param>
    private void LimitCaches(Replica[] replicas, MemoryUse use, long excessBytes, MemoryBudget budget, TimeSpan now)
    {
        MemoryShares shares = _limits.Shares;
        Changes.Limit(shares.WatchBytes);
        Requests.Limit(shares.RequestBytes);
        _pool.Borrower?.LimitBorrowing(Math.Clamp(budget.SpareBytes, 0, budget.Nodes * shares.PatchBytes));
        if (node.States.Engine is not { } engine) return;
        long taken = use.DataBytes + replicas.Sum(OverheadBytesOf) + Changes.Bytes
            + (_pool.BorrowedBytes / budget.Nodes);
        // A limit that is set holds during a copy too, so the caches give what the logs borrow.
        if (options.Replica.MemoryLimitBytes is not null) taken += Math.Clamp(excessBytes, 0, _loan.Bytes);
        _caches.Limit(engine, shares, budget.Nodes, taken, now);
    }

    private SpaceState Judge(MemoryBudget budget, TimeSpan now)
    {
        if (budget.RoomBytes >= 0 || space.AreReplicasArriving) _reserve.Refill();
        if (budget.IsFilledByOthers && now >= _remeasureAt)
        {
            _remeasureAt = now + RemeasurePeriod;
            _pool.Remeasure();
        }
        if (budget.RoomBytes >= 0) return budget.IsTight ? SpaceState.Tight : SpaceState.Enough;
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

    /// <summary>What the last measurement allows.</summary>
    private sealed record Limits(MemoryShares Shares)
    {
        /// <summary>By how much the pool may exceed its limits, because these were higher lately.</summary>
        public long GraceBytes { get; private init; }

        public long LendableBytes { get; init; }

        private FadingPeak FormerPool { get; init; }

        /// <summary>
        /// When the application needs the pool's memory, checkpoints begin at once. But they are large, and the pool
        /// may double while they run, so the level at which writes wait falls only gradually.
        /// </summary>
        public Limits FadeTo(MemoryShares shares, long pooledBytes, TimeSpan now)
        {
            long former = FormerPool.RemainingBytesAt(now), wanted = Math.Min(shares.PoolBytes, 2 * pooledBytes);
            return new Limits(shares)
            {
                GraceBytes = Math.Max(0, former - shares.PoolBytes),
                FormerPool = wanted >= former ? new FadingPeak(wanted, now) : FormerPool,
            };
        }
    }
}
