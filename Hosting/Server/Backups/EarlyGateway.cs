namespace Orleans.Raft.Server;

/// <summary>
/// Opens the gateway while the silo's start waits for a restore, only to tell clients the progress. It admits them at the end of
/// the start, as Orleans does.
/// </summary>
internal sealed class EarlyGateway : ILifecycleObserver
{
    /// <summary>The gateway holds a client for most of Orleans' 5 s for connecting, so that the client does not use up its retries.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(4);

    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _lock = new();
    private ILifecycleObserver? _orleans;
    private Func<Task<string>>? _describe;
    private Task<string>? _state;
    private Task? _accepting;

    /// <summary>Takes the place of the step in which Orleans begins to accept clients.</summary>
    public ILifecycleObserver Replace(ILifecycleObserver step)
    {
        _orleans = step;
        return this;
    }

    public Task OpenAsync(Func<Task<string>> describeRestore, CancellationToken token)
    {
        _describe = describeRestore;
        return AcceptAsync(token);
    }

    /// <summary>What to tell a client that has to connect again later; null if it may continue.</summary>
    public async Task<string?> WhyNotYetAsync()
    {
        if (_orleans is null || _started.Task.IsCompleted) return null;
        Task<string> state;
        lock (_lock) state = _state = _state is { IsCompleted: false } ? _state : Task.Run(_describe!);
        await _started.Task.WaitAsync(LongestWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _started.Task.IsCompleted ? null : state.IsCompleted ? await state : "the silo waits for the restore";
    }

    public Task OnStart(CancellationToken cancellationToken = default)
    {
        _started.TrySetResult();
        return AcceptAsync(cancellationToken);
    }

    public Task OnStop(CancellationToken cancellationToken = default) => _orleans!.OnStop(cancellationToken);

    private Task AcceptAsync(CancellationToken token)
    {
        lock (_lock) return _accepting ??= _orleans?.OnStart(token) ?? Task.CompletedTask;
    }
}
