namespace Orleans.Raft.Streaming;

/// <summary>
/// Wakes one waiting loop. A signal that comes while the loop works ends its next wait at once. The loop resumes on its
/// own scheduler, never by way of the thread pool.
/// </summary>
internal sealed class Signal(TimeProvider time)
{
    private TaskCompletionSource _set = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Set() => _set.TrySetResult();

    public async Task WaitAsync(TimeSpan timeout, CancellationToken token)
    {
        if (!_set.Task.IsCompleted)
        {
            using ITimer timer = time.CreateTimer(_ => Set(), null, timeout, Timeout.InfiniteTimeSpan);
            using (token.Register(Set)) await _set.Task;
        }
        token.ThrowIfCancellationRequested();
        _set = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
