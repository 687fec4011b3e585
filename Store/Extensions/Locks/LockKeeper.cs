using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Renews a lock that is held, and tells the holder when it is lost.</summary>
/// <remarks>
/// Invariant: <see cref="Lost"/> is cancelled before the lease ends, even if no thread of the pool is free. Renewals do
/// need the pool. This class has no reference to the handle, so that a dropped handle can be collected.
/// </remarks>
#pragma warning disable CA1001 // Neither source has a timer, and callers may use their tokens after the release.
internal sealed class LockKeeper
#pragma warning restore CA1001
{
    private const string NotRenewed =
        "It was not renewed within its lease. The store did not answer, or this process's thread pool was busy.";

    private readonly LockClaim _claim;
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly LeaseAlarm _alarm;
    private readonly Task _renewing;

    // Set by the first of loss and release.
    private int _hasEnded;

    public LockKeeper(LockClaim claim)
    {
        _claim = claim;
        _alarm = new LeaseAlarm(() => Lose(NotRenewed));
        _alarm.Set(claim.TimeLeft);
        // On the thread pool, so that a busy grain does not delay its own renewals.
        _renewing = LockContext.Runtime.Start(KeepAsync);
    }

    public CancellationToken Lost => _lost.Token;

    /// <summary>Stops renewing and frees the lock. This does not cancel <see cref="Lost"/>.</summary>
    public async Task ReleaseAsync()
    {
        Volatile.Write(ref _hasEnded, 1);
        await _stop.CancelAsync();
        await _renewing;
        await _claim.ReleaseAsync();
    }

    /// <summary>Frees the lock of a dropped handle. Its token may be in use, so that is cancelled first.</summary>
    public void Abandon() => Lose("Its handle was collected without being disposed.", release: true);

    private void Lose(string reason, bool release = false)
    {
        if (Interlocked.Exchange(ref _hasEnded, 1) == 1) return;
        // The token's callbacks, which also cancel linked tokens, must not wait for the pool. They get a thread of
        // their own, so that a slow callback does not delay the alarms of other locks.
#pragma warning disable RS0030
        new Thread(() =>
        {
            _ = _stop.CancelAsync();
            TellHolder();
            _claim.ReportLoss(reason);
            if (release) ReleaseAsync().ContinueWith(
                released => _claim.ReportNotReleased(released.Exception!.GetBaseException()),
                CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, LockContext.Runtime.Scheduler);
        })
        { IsBackground = true, Name = "Orleans.Raft lost lock" }.UnsafeStart();
#pragma warning restore RS0030
    }

    private void TellHolder()
    {
        try
        {
            _lost.Cancel();
        }
        catch (AggregateException failure)
        {
            _claim.ReportFailedCallback(failure);
        }
    }

    private async Task KeepAsync()
    {
        string reason = NotRenewed;
        try
        {
            while (await RenewAsync()) _alarm.Set(_claim.TimeLeft);
            reason = "Its row expired or was deleted.";
        }
        catch (OperationCanceledException)
        {
            // The lease ended or the lock was released.
        }
        catch (Exception failure) when (failure is KeyValueException or ObjectDisposedException)
        {
            reason = failure.Message;
        }
        finally
        {
            Lose(reason);
            _alarm.Clear();
        }
    }

    /// <exception cref="OperationCanceledException">The lease ended first, or the lock was released.</exception>
    private async Task<bool> RenewAsync()
    {
        for (var pause = TimeSpan.FromTicks(Math.Max(0, _claim.TimeLeft.Ticks / 3)); ; pause = LockClaim.RetryPause)
        {
            await LockContext.Runtime.DelayAsync(pause, _stop.Token);
            try
            {
                return await _claim.RenewAsync(_stop.Token).WaitAsync(_stop.Token) is not null;
            }
            catch (KeyValueException failure) when (failure.IsStoreOutage())
            {
                // The store may come back before the lease ends.
            }
        }
    }
}
