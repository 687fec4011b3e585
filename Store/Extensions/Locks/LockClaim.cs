using System.Text;
using Microsoft.Extensions.Logging;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The store and the settings that all locks of one provider share.</summary>
internal sealed record LockContext(IKeyValueStore Store, TimeSpan LeaseTime, ILogger Logger)
{
    /// <summary>A lock's alarm needs a real thread, so locks always use the system's runtime.</summary>
    public static ProviderRuntime Runtime => ProviderRuntime.System;

    /// <summary>False for the locks of work that stays within one store.</summary>
    public bool WaitsAfterRestore { get; init; } = true;
}

/// <summary>
/// One caller's claim to a lock. The caller holds the lock as long as the lock's row contains this claim's unique
/// value.
/// </summary>
internal sealed partial class LockClaim(LockContext context, byte[] key, string holder)
{
    /// <summary>The pause after the store failed to answer.</summary>
    public static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    // A holder relies on only this share of its lease, because its clock may be slower than the store's.
    private const double TrustedShare = 0.9;

    private readonly byte[] _value = Encoding.UTF8.GetBytes($"{LockContext.Runtime.NewId():N} {holder}");
    private long _leaseStart;
    private bool _mayHold;

    private TimeSpan LeaseTime => context.LeaseTime;

    /// <summary>
    /// How much longer the lock is guaranteed to be held. The lease is measured from just before it was requested.
    /// </summary>
    public TimeSpan TimeLeft => (LeaseTime * TrustedShare) - LockContext.Runtime.Time.GetElapsedTime(_leaseStart);

    public static string HolderOf(VersionedValue row) => row.Text.Split(' ', 2)[^1];

    public StoreTransaction Require(StoreTransaction transaction) => transaction.RequireValue(key, _value);

    /// <summary>Takes the lock and returns the fencing token; null if another caller holds it.</summary>
    public async Task<long?> TakeAsync()
    {
        // Not cancellable: a cancelled write could take the lock after the caller has released it.
        long? token = await LeaseAsync(context.Store.Transaction().RequireAbsent(key), CancellationToken.None);
        // An earlier attempt may have taken the lock although its answer was lost or late.
        if (token is null && _mayHold) token = await RenewAsync(CancellationToken.None);
        if (token is null || TimeLeft > TimeSpan.Zero) return token;
        throw new UnavailableException($"Taking the lock '{ProviderKeys.Describe(key)}' took longer than its "
            + $"lease of {LeaseTime}. Try again, or raise {nameof(OrleansRaftLockOptions.LeaseTime)}.");
    }

    /// <summary>Starts a new lease and returns the row's version; null if the lock is not held.</summary>
    public Task<long?> RenewAsync(CancellationToken token) => LeaseAsync(Require(context.Store.Transaction()), token);

    /// <summary>Frees the lock if this claim holds it. If the store cannot be reached, the lease runs out.</summary>
    public async Task ReleaseAsync()
    {
        if (!_mayHold) return;
        try
        {
            await Require(context.Store.Transaction()).Delete(key).CommitAsync();
        }
        catch (Exception failure) when (failure.IsStoreOutage() || failure is ObjectDisposedException)
        {
            ReportNotReleased(failure);
        }
    }

    public void ReportNotReleased(Exception failure) =>
        LogNotReleased(context.Logger, ProviderKeys.Describe(key), LeaseTime, failure.Message);

    public void ReportFailedCallback(Exception failure) =>
        LogFailedCallback(context.Logger, ProviderKeys.Describe(key), failure);

    public void ReportLoss(string reason) => LogLost(context.Logger, ProviderKeys.Describe(key), reason);

    private async Task<long?> LeaseAsync(StoreTransaction condition, CancellationToken token)
    {
        long start = LockContext.Runtime.Time.GetTimestamp();
        try
        {
            TransactionResult result = await condition.Put(key, _value, LeaseTime).UseReserve().CommitAsync(token);
            if (!result.Committed) return null;
            (_leaseStart, _mayHold) = (start, true);
            return result.Versions[0];
        }
        catch (OutcomeUnknownException)
        {
            _mayHold = true;
            throw;
        }
    }

    [LoggerMessage(620, LogLevel.Warning, "Could not release the lock '{Key}'; it expires within {LeaseTime}. {Reason}")]
    private static partial void LogNotReleased(ILogger logger, string key, TimeSpan leaseTime, string reason);

    [LoggerMessage(621, LogLevel.Warning, "The lock '{Key}' was lost. {Reason}")]
    private static partial void LogLost(ILogger logger, string key, string reason);

    [LoggerMessage(622, LogLevel.Error, "A callback on HandleLostToken of the lock '{Key}' failed.")]
    private static partial void LogFailedCallback(ILogger logger, string key, Exception failure);
}
