namespace Orleans.Raft.Streaming;

/// <summary>Wakes one waiting loop. A signal that comes while the loop works ends its next wait at once.</summary>
internal sealed class Signal(TimeProvider time)
{
    private TaskCompletionSource _set = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Set() => _set.TrySetResult();

    public async Task WaitAsync(TimeSpan timeout, CancellationToken token)
    {
        await _set.Task.WaitAsync(timeout, time, token)
            .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        token.ThrowIfCancellationRequested();
        if (_set.Task.IsCompleted) _set = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
