using Medallion.Threading;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// A lock that at most one caller in the cluster holds. It becomes free when its handle is disposed or its holder dies.
/// It is not reentrant, and waiting callers get it in no particular order.
/// </summary>
public sealed class RaftLock : IDistributedLock
{
    private static readonly string ThisProcess = $"{Environment.MachineName}:{Environment.ProcessId}";

    private readonly LockContext _context;
    private readonly byte[] _key;

    internal RaftLock(LockContext context, string name, byte[] key) => (_context, Name, _key) = (context, name, key);

    /// <summary>The name that the lock was created with.</summary>
    public string Name { get; }

    /// <summary>Acquires the lock; returns null if others hold it until the timeout.</summary>
    /// <remarks>
    /// A caller that has found the lock held waits without further attempts until it sees a release. If an outage
    /// begins meanwhile, the result may therefore be null too.
    /// </remarks>
    /// <param name="timeout">How long to wait. The default, zero, tries once.</param>
    /// <exception cref="KeyValueException">The store did not answer the last attempt to take it.</exception>
    public ValueTask<RaftLockHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        new(TryAcquireAsAsync(ThisProcess, Check(timeout), cancellationToken));

    /// <summary>Waits for the lock and acquires it. Dispose the handle to release it.</summary>
    /// <param name="timeout">How long to wait. The default, null, waits for ever, even through outages.</param>
    /// <exception cref="TimeoutException">
    /// Others held the lock until the timeout, or an outage began after the caller had found it held.
    /// </exception>
    /// <exception cref="KeyValueException">The store did not answer the last attempt to take it.</exception>
    public ValueTask<RaftLockHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        RequireAsync(TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken), timeout);

    /// <summary>Acquires the lock, blocking the thread; returns null if others hold it until the timeout.</summary>
    public RaftLockHandle? TryAcquire(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        Blocking.Run(() => TryAcquireAsync(timeout, cancellationToken).AsTask());

    /// <summary>Blocks the thread until it has acquired the lock. Dispose the handle to release it.</summary>
    /// <exception cref="TimeoutException">Others held the lock until the timeout.</exception>
    public RaftLockHandle Acquire(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Blocking.Run(() => AcquireAsync(timeout, cancellationToken).AsTask());

    IDistributedSynchronizationHandle? IDistributedLock.TryAcquire(
        TimeSpan timeout, CancellationToken cancellationToken) => TryAcquire(timeout, cancellationToken);

    IDistributedSynchronizationHandle IDistributedLock.Acquire(
        TimeSpan? timeout, CancellationToken cancellationToken) => Acquire(timeout, cancellationToken);

    ValueTask<IDistributedSynchronizationHandle?> IDistributedLock.TryAcquireAsync(
        TimeSpan timeout, CancellationToken cancellationToken) =>
        CastAsync<RaftLockHandle?, IDistributedSynchronizationHandle?>(TryAcquireAsync(timeout, cancellationToken));

    ValueTask<IDistributedSynchronizationHandle> IDistributedLock.AcquireAsync(
        TimeSpan? timeout, CancellationToken cancellationToken) =>
        CastAsync<RaftLockHandle, IDistributedSynchronizationHandle>(AcquireAsync(timeout, cancellationToken));

    internal async Task<string?> GetHolderAsync(CancellationToken token) =>
        await _context.Store.ReadAsync(_key, default, token) is { } row ? LockClaim.HolderOf(row) : null;

    internal async Task<RaftLockHandle?> TryAcquireAsAsync(string holder, TimeSpan timeout, CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        using var timer = new CancellationTokenSource(timeout, LockContext.Runtime.Time);
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(token, timer.Token);
        var claim = new LockClaim(_context, _key, holder);
        RaftLockHandle? handle = null;
        try
        {
            return handle = new RaftLockHandle(claim, await TakeWhenFreeAsync(claim, waiting.Token));
        }
        catch (Exception failure) when (failure is OperationCanceledException
            || (token.IsCancellationRequested && failure.IsStoreOutage()))
        {
            token.ThrowIfCancellationRequested();
            return null;
        }
        finally
        {
            if (handle is null) await claim.ReleaseAsync();
        }
    }

    /// <summary>Call this outside async methods, so that a bad timeout throws at once, not from the task.</summary>
    private static TimeSpan Check(TimeSpan timeout)
    {
        if (timeout != Timeout.InfiniteTimeSpan) ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, TimeSpan.FromMilliseconds(int.MaxValue));
        return timeout;
    }

    private static async ValueTask<TBase> CastAsync<T, TBase>(ValueTask<T> attempt) where T : TBase => await attempt;

    private async ValueTask<RaftLockHandle> RequireAsync(ValueTask<RaftLockHandle?> attempt, TimeSpan? timeout) =>
        await attempt ?? throw new TimeoutException($"The lock '{Name}' did not become free within {timeout}.");

    /// <summary>Tries at least once, and returns the fencing token.</summary>
    private async Task<long> TakeWhenFreeAsync(LockClaim claim, CancellationToken waiting)
    {
        if (await TryTakeAsync(claim, waitsFirst: false, waiting) is { } fencingToken) return fencingToken;
        waiting.ThrowIfCancellationRequested();
        // Outside the caller's scheduler, so that a busy grain does not hold up the waiters behind it.
        return await LockContext.Runtime.Start(() => LockWaiters.Of(_context.Store).InTurnAsync(_key, async () =>
        {
            while (true)
            {
                if (await TryTakeAsync(claim, waitsFirst: true, waiting) is { } token) return token;
                waiting.ThrowIfCancellationRequested();
            }
        }, waiting));
    }

    /// <summary>
    /// Tries until the store answers, and returns the fencing token; null if another caller has the lock.
    /// </summary>
    private async Task<long?> TryTakeAsync(LockClaim claim, bool waitsFirst, CancellationToken waiting)
    {
        for (; ; waitsFirst = false)
        {
            try
            {
                if (waitsFirst) await WaitUntilFreeAsync(waiting);
                await WaitAfterRestoreAsync(waiting);
                return await claim.TakeAsync();
            }
            catch (KeyValueException failure) when (failure.IsStoreOutage() && !waiting.IsCancellationRequested)
            {
                await LockContext.Runtime.DelayAsync(LockClaim.RetryPause, CancellationToken.None);
            }
        }
    }

    /// <summary>A process may still hold the lock in the store that this one has replaced.</summary>
    private async Task WaitAfterRestoreAsync(CancellationToken waiting)
    {
        while (_context.WaitsAfterRestore
            && await RestoreEnd.FindWaitAsync(_context.Store, _context.LeaseTime, default) is { Ticks: > 0 } left)
            await LockContext.Runtime.DelayAsync(left, waiting);
    }

    private async Task WaitUntilFreeAsync(CancellationToken token)
    {
        await foreach (Change change in _context.Store.WatchAsync(KeyRange.Of(_key), cancellationToken: token))
        {
            if (change.Kind == ChangeKind.Delete) return;
            // The lock may have become free before the watch began.
            if (change.Kind == ChangeKind.Start && await GetHolderAsync(token) is null) return;
        }
    }
}
