using Medallion.Threading;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// A lock that is held. It is renewed in the background until the handle is disposed. Keep a reference to the handle:
/// if it is collected, the lock is freed.
/// </summary>
public sealed class RaftLockHandle : IDistributedSynchronizationHandle
{
    private readonly LockClaim _claim;
    private readonly LockKeeper _keeper;
    private int _isDisposed;

    internal RaftLockHandle(LockClaim claim, long fencingToken) =>
        (_claim, _keeper, FencingToken) = (claim, new LockKeeper(claim), fencingToken);

    // The keeper is null if the constructor has thrown.
    ~RaftLockHandle() => _keeper?.Abandon();

    /// <summary>
    /// A number that is larger than that of every earlier holder of this lock. Send it with each request to the
    /// protected resource, which should refuse numbers below the highest that it has seen.
    /// </summary>
    public long FencingToken { get; }

    /// <summary>Cancelled when the lock could not be renewed, shortly before another caller can get it, even if the
    /// thread pool is busy. Disposing the handle does not cancel a token that was read before.</summary>
    /// <exception cref="ObjectDisposedException">The handle is disposed, so the lock is no longer held.</exception>
    public CancellationToken HandleLostToken
    {
        get
        {
            ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed) == 1, this);
            return _keeper.Lost;
        }
    }

    /// <summary>Adds a condition to a transaction, so that it commits only while this handle holds the lock.</summary>
    public StoreTransaction Fence(StoreTransaction transaction)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        return _claim.Require(transaction);
    }

    /// <summary>Releases the lock, blocking the thread. If the store is not available, the lease runs out.</summary>
    public void Dispose()
    {
        GC.SuppressFinalize(this);
        Blocking.Run(() => DisposeAsync().AsTask());
    }

    /// <summary>Releases the lock. If the store is not available, the lease runs out.</summary>
    public ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 1) return ValueTask.CompletedTask;
        GC.SuppressFinalize(this);
        return new ValueTask(_keeper.ReleaseAsync());
    }
}
