namespace Orleans.Raft.KeyValue;

/// <summary>
/// A parsed copy of a range of keys in this process, which follows the store's changes. A key never goes back to an
/// older value, and a deleted key never returns, unless the store itself is restored. The writes of one transaction
/// can appear one by one. Thread-safe.
/// </summary>
public sealed class StoreView<T> : IAsyncDisposable, IMeasuredView
{
    /// <summary>How often a view has the store confirm that it has missed nothing.</summary>
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(5);

    private static readonly Backoff Retries = new(CheckPeriod / 64, CheckPeriod);

    /// <summary>A check may take two seconds, which covers an election.</summary>
    private static readonly TimeSpan StaleAfter = CheckPeriod + TimeSpan.FromSeconds(2);

    private readonly ViewSource _source;
    private readonly ViewRows<T> _rows;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource<ViewSnapshot<T>> _firstLoad = NewSignal();
    private readonly Lock _lock = new();
    private volatile ViewSnapshot<T>? _current;
    private volatile ViewFollower<T>? _follower;
    private volatile Exception? _failure;

    // The lock guards the rest. The callers of CatchUpAsync wait for a check that begins after their call.
    private readonly List<TaskCompletionSource<ViewSnapshot<T>>> _inCheck = [];
    private TaskCompletionSource<ViewSnapshot<T>>? _nextCheck;
    private TaskCompletionSource<ViewSnapshot<T>> _nextChange = NewSignal();
    private TaskCompletionSource? _ended;
    private ITimer? _timer;
    private bool _isCheckDue;

    // Invariant: the current snapshot has every write that was acknowledged before _confirmed.
    private (long Timestamp, DateTimeOffset Time) _checkBegan, _confirmed;

    /// <summary>The view starts at its first use.</summary>
    internal StoreView(ViewSource source, Func<KeyValueEntry, T> parse)
    {
        ArgumentNullException.ThrowIfNull(parse);
        (_source, _rows) = (source, new ViewRows<T>(source, parse));
        _confirmed = Now;
    }

    /// <summary>Gets the latest rows. Reading them takes no lock and allocates nothing.</summary>
    /// <remarks>
    /// A view that is a service can be read before the host has loaded it. That read waits for the load.
    /// </remarks>
    /// <exception cref="KeyValueException">The view is a service, and has not been able to load so far.</exception>
    public ViewSnapshot<T> Current => _current ?? LoadAsync().GetAwaiter().GetResult();

    /// <summary>
    /// Null while the store confirms every few seconds that the view is current. Otherwise, the view may lack writes
    /// from this time on.
    /// </summary>
    public DateTimeOffset? StaleSince => FindStaleness()?.Time;

    /// <summary>Why the view's last attempt to follow the store has failed; null once it is current again.</summary>
    public Exception? Failure => _failure;

    string IMeasuredView.ValueType => typeof(T).Name;

    int IMeasuredView.UnreadableRows => _current?.Errors.Count ?? 0;

    TimeSpan IMeasuredView.StaleFor =>
        FindStaleness() is { } since ? _source.Time.GetElapsedTime(since.Timestamp) : TimeSpan.Zero;

    private (long Timestamp, DateTimeOffset Time) Now => (_source.Time.GetTimestamp(), _source.Time.GetUtcNow());

    /// <summary>Waits until the rows are other than those that the caller has, and returns the latest ones.</summary>
    /// <param name="seen">Null to wait only for the first load.</param>
    /// <remarks>It keeps waiting while the store is unavailable.</remarks>
    /// <exception cref="KeyValueArgumentException">The range has outgrown the view (<c>RangeTooLarge</c>).</exception>
    public Task<ViewSnapshot<T>> WaitForChangeAsync(ViewSnapshot<T>? seen,
        CancellationToken cancellationToken = default)
    {
        lock (_lock)
        {
            Start();
            if (_current is { } current && current != seen) return Task.FromResult(current);
            return _failure is { } failure && EndsWaiting(failure)
                ? Task.FromException<ViewSnapshot<T>>(failure)
                : _nextChange.Task.WaitAsync(cancellationToken);
        }
    }

    /// <summary>
    /// Waits until the view has every write that was acknowledged before this call, to any client, and returns its
    /// rows. It costs about as much as one linearizable read from each group of the range.
    /// </summary>
    /// <exception cref="UnavailableException">The store did not answer before its deadline.</exception>
    /// <exception cref="KeyValueArgumentException">The range has outgrown the view (<c>RangeTooLarge</c>).</exception>
    public Task<ViewSnapshot<T>> CatchUpAsync(CancellationToken cancellationToken = default)
    {
        Task<ViewSnapshot<T>> checking;
        lock (_lock)
        {
            Start();
            if (_failure is ObjectDisposedException ended) return Task.FromException<ViewSnapshot<T>>(ended);
            checking = (_nextCheck ??= NewSignal()).Task;
        }
        _follower?.WakeUp();
        return checking.WaitAsync(cancellationToken);
    }

    /// <summary>Stops following the store. <see cref="Current"/> keeps the last rows, and all waits fail.</summary>
    public async ValueTask DisposeAsync()
    {
        Fail(new ObjectDisposedException(nameof(StoreView<>)));
#pragma warning disable CA1849 // CancelAsync would leave the injected scheduler.
        _stop.Cancel();
#pragma warning restore CA1849
        if (_ended is { } ended) await ended.Task;
    }

    /// <summary>Starts the view. Ends when the first attempt to load it has ended.</summary>
    internal Task<ViewSnapshot<T>> LoadAsync()
    {
        lock (_lock)
        {
            Start();
            return _current is { } current ? Task.FromResult(current)
                : _failure is { } failure ? Task.FromException<ViewSnapshot<T>>(failure) : _firstLoad.Task;
        }
    }

    /// <summary>
    /// Says whether the follower should begin a check now. Its outcome is <see cref="Confirm"/> or <see cref="Fail"/>.
    /// </summary>
    internal bool TryBeginCheck(bool isNeeded)
    {
        lock (_lock)
        {
            if (!isNeeded && !_isCheckDue && _nextCheck is null) return false;
            if (_nextCheck is not null) _inCheck.Add(_nextCheck);
            (_nextCheck, _isCheckDue, _checkBegan) = (null, false, Now);
            // All views check at the same moments, so that they share messages and wake an idle group only once.
            _timer!.Change(CheckPeriod - TimeSpan.FromTicks(_checkBegan.Time.UtcTicks % CheckPeriod.Ticks),
                CheckPeriod);
            return true;
        }
    }

    internal void Publish(ViewSnapshot<T> rows)
    {
        if (rows == _current) return;
        lock (_lock)
        {
            _current = rows;
            _firstLoad.TrySetResult(rows);
            _nextChange.SetResult(rows);
            _nextChange = NewSignal();
        }
    }

    internal void Confirm(ViewSnapshot<T> rows)
    {
        bool hadFailed;
        lock (_lock)
        {
            if (_failure is ObjectDisposedException) return;
            (hadFailed, _failure, _confirmed) = (_failure is not null, null, _checkBegan);
            Publish(rows);
            foreach (TaskCompletionSource<ViewSnapshot<T>> waiting in _inCheck) waiting.SetResult(rows);
            _inCheck.Clear();
        }
        if (hadFailed) _source.LogRecovery();
    }

    internal void Fail(Exception failure)
    {
        Exception? before;
        lock (_lock)
        {
            if ((before = _failure) is ObjectDisposedException) return;
            _failure = failure;
            // While the watch runs, callers who came during the failed check get the next one.
            if (_nextCheck is not null && (_follower is null || EndsWaiting(failure)))
            {
                _inCheck.Add(_nextCheck);
                _nextCheck = null;
            }
            if (EndsWaiting(failure))
            {
                _inCheck.Add(_nextChange);
                _nextChange = NewSignal();
            }
            foreach (TaskCompletionSource<ViewSnapshot<T>> waiting in _inCheck.Append(_firstLoad))
            {
                // Reading the exception marks it as observed, because there may be no caller.
                if (waiting.TrySetException(failure)) _ = waiting.Task.Exception;
            }
            _inCheck.Clear();
        }
        if (failure is not ObjectDisposedException && failure.GetType() != before?.GetType())
            _source.LogFailure(failure);
    }

    private static TaskCompletionSource<ViewSnapshot<T>> NewSignal() =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static bool EndsWaiting(Exception failure) =>
        failure is KeyValueArgumentException or ObjectDisposedException or NotSupportedException;

    private (long Timestamp, DateTimeOffset Time)? FindStaleness()
    {
        lock (_lock)
        {
            bool isCurrent = _current is not null && _failure is null
                && _source.Time.GetElapsedTime(_confirmed.Timestamp) <= StaleAfter;
            return isCurrent ? null : _confirmed;
        }
    }

    /// <summary>Called under the lock.</summary>
    private void Start()
    {
        if (_ended is not null || _failure is not null) return;
        _ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        SharedWork.Start(_ => RunAsync(), this, TaskCreationOptions.DenyChildAttach, _source.Scheduler);
    }

    private async Task RunAsync()
    {
        ViewMetrics.Add(this);
        _timer = _source.Time.CreateTimer(_ => AskForCheck(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        for (int failures = 0; _failure is not ObjectDisposedException;)
        {
            try
            {
                if (failures > 0) await Task.Delay(Retries.After(failures), _source.Time, _stop.Token);
                await (_follower = new ViewFollower<T>(this, _source, _rows)).RunAsync(_stop.Token);
            }
#pragma warning disable CA1031 // The view must outlive every failure. Its callers, its log and its metric report it.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                (failures, _follower) = (_failure is null ? 1 : failures + 1, null);
                Fail(failure);
            }
        }
        await _timer.DisposeAsync();
        ViewMetrics.Remove(this);
        _ended!.SetResult();
    }

    private void AskForCheck()
    {
        lock (_lock) _isCheckDue = true;
        _follower?.WakeUp();
    }
}
