using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.DataProtection;

/// <summary>Keeps a host's copy of a key ring current, and replaces a key that is inherited. Thread-safe.</summary>
/// <param name="import">Runs before the first read.</param>
internal sealed partial class KeyRingCache(
    KeyRingRows rows, KeyImport? import, IKeyMaker maker, ProviderRuntime runtime, ILogger logger) : IDisposable
{
    /// <summary>A watch that is cut off stays silent, so the copy is also read again this often.</summary>
    private static readonly TimeSpan ConfirmPeriod = TimeSpan.FromMinutes(1);

    /// <summary>Data Protection keeps what it reads for a day, so it must not get a copy that is long out of date.
    /// </summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _lock = new();
    private KeyImport? _import = import;
    private Copy? _copy;
    private long _reads;
    private int _isFollowing;

    /// <summary>The ring as it was last read; null unless that was recent. Never waits for the store.</summary>
    public KeyRing? Current =>
        Volatile.Read(ref _copy) is { } copy && runtime.Time.GetElapsedTime(copy.Time) < MaxAge ? copy.Ring : null;

    /// <summary>Reads the ring from the store. <see cref="Current"/> is afterwards at least as new.</summary>
    public async Task<KeyRing> LoadAsync(CancellationToken token)
    {
        if (Volatile.Read(ref _import) is { } due) await due.RunAsync(token);
        Volatile.Write(ref _import, null);
        (long number, long began) = (Interlocked.Increment(ref _reads), runtime.Time.GetTimestamp());
        KeyRing ring = await rows.ReadAsync(Volatile.Read(ref _copy)?.Ring, token);
        Copy? replaced;
        lock (_lock)
        {
            // A read that began earlier may lack a write of this host.
            if (_copy?.Number > number) return _copy.Ring;
            replaced = Interlocked.Exchange(ref _copy, new Copy(ring, number, began));
        }
        if (ring.Unreadable > (replaced?.Ring.Unreadable ?? 0)) LogUnreadable(logger, ring.Unreadable, rows.Name);
        Follow();
        return ring;
    }

    /// <summary>Begins to follow the store. A second call does nothing.</summary>
    public void Follow()
    {
        if (Interlocked.Exchange(ref _isFollowing, 1) == 0)
            SharedWork.Start(_ => FollowAsync(), this, TaskCreationOptions.DenyChildAttach, runtime.Scheduler);
    }

    /// <remarks>The source has no timer, and late calls may still read its token. So it is not disposed.</remarks>
    public void Dispose() => _stop.Cancel();

    private async Task FollowAsync()
    {
        string? reported = null;
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await WatchAsync();
                reported = null;
            }
#pragma warning disable CA1031 // The next round reads the ring again.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                if (_stop.IsCancellationRequested || failure is ObjectDisposedException) return;
                if (failure.Message != reported)
                    LogFailed(logger, failure.IsStoreOutage() ? LogLevel.Debug : LogLevel.Warning, failure.Message);
                reported = failure.Message;
                await runtime.DelayAsync(RetryPause, _stop.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Reads the ring at the start of a watch and after each change, for one period.</summary>
    private async Task WatchAsync()
    {
        using var period = new CancellationTokenSource(ConfirmPeriod, runtime.Time);
        using var watching = CancellationTokenSource.CreateLinkedTokenSource(period.Token, _stop.Token);
        try
        {
            await foreach (Change _ in rows.Store.WatchAsync(rows.Elements, from: null, watching.Token))
                await AddSuccessorAsync(await LoadAsync(_stop.Token), _stop.Token);
        }
        catch (OperationCanceledException) when (watching.IsCancellationRequested)
        {
            // The period is over, or the host stops.
        }
    }

    /// <summary>Hosts add the key, because only they know the application's algorithms and lifetimes.</summary>
    private async Task AddSuccessorAsync(KeyRing ring, CancellationToken token)
    {
        if (ring.FindSuccessorActivation(runtime.Now) is null || !maker.MayMakeKeys) return;
        if (!await rows.TryClaimAsync(token)) return;
        // Another host may have added the key just before the claim.
        if ((await LoadAsync(token)).FindSuccessorActivation(runtime.Now) is { } activation) maker.MakeKey(activation);
        else await rows.ReleaseClaimAsync(token);
    }

    [LoggerMessage(EventId = 750,
        Message = "This host cannot follow the keys of Data Protection, and tries again. {Reason}")]
    private static partial void LogFailed(ILogger logger, LogLevel level, string reason);

    [LoggerMessage(751, LogLevel.Warning, "The cluster lacks the secret of {Count} of the keys of Data Protection in "
        + "'{Name}', so their logins and data are invalid here. To use these keys, give the silos that secret as "
        + "OrleansRaft:EarlierSecret. In a test cluster that was restored from production, do nothing.")]
    private static partial void LogUnreadable(ILogger logger, int count, string name);

    /// <param name="Number">Counts the reads in the order in which they began.</param>
    /// <param name="Time">When the read began.</param>
    private sealed record Copy(KeyRing Ring, long Number, long Time);
}
