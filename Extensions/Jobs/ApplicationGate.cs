namespace Orleans.Raft.Extensions;

/// <summary>Holds back the application and its background work while the store serves none, as in a standby. Thread-safe.</summary>
internal sealed class ApplicationGate(bool isOpen)
{
    private readonly Lock _lock = new();
    private readonly Queue<Func<CancellationToken, Task>> _deferred = new();
    private TaskCompletionSource? _opened = isOpen ? null : new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the gate is open, and the deferred steps have run.</summary>
    public Task Opened
    {
        get
        {
            lock (_lock) return _opened?.Task ?? Task.CompletedTask;
        }
    }

    /// <summary>Runs a step of the start now, or else when the gate opens.</summary>
    public Task RunOrDeferAsync(Func<CancellationToken, Task> step, CancellationToken token)
    {
        lock (_lock)
        {
            if (_opened is not null)
            {
                _deferred.Enqueue(step);
                return Task.CompletedTask;
            }
        }
        return step(token);
    }

    /// <summary>Holds back what has not begun yet.</summary>
    public void Close()
    {
        lock (_lock) _opened ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>Runs the deferred steps in their order. If one throws, the gate stays closed. Calls must not overlap.</summary>
    public async Task OpenAsync(CancellationToken token)
    {
        while (true)
        {
            Func<CancellationToken, Task>? step;
            lock (_lock)
            {
                if (!_deferred.TryDequeue(out step))
                {
                    _opened?.SetResult();
                    _opened = null;
                    return;
                }
            }
            await step(token);
        }
    }
}
