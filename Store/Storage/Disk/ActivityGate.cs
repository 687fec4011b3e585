namespace Orleans.Raft.Storage;

/// <summary>
/// Counts the file operations that run outside the journal's write loop. When the storage closes, it uses this gate to
/// wait for running operations and to refuse new ones.
/// </summary>
internal sealed class ActivityGate
{
    private readonly Lock _lock = new();
    private readonly TaskCompletionSource _idle = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _active;
    private volatile bool _closed;

    public bool IsClosed => _closed;

    public bool TryEnter()
    {
        lock (_lock)
        {
            if (_closed) return false;
            _active++;
            return true;
        }
    }

    public void Enter()
    {
        if (!TryEnter()) ThrowClosed();
    }

    public void Exit()
    {
        lock (_lock)
        {
            _active--;
            if (_closed && _active == 0) _idle.TrySetResult();
        }
    }

    /// <summary>Throws if the storage is closed. A long operation calls this after every wait.</summary>
    public void ThrowIfClosed()
    {
        if (_closed) ThrowClosed();
    }

    /// <summary>Refuses new work; completes when the work under way has ended.</summary>
    public Task CloseAsync()
    {
        lock (_lock)
        {
            _closed = true;
            if (_active == 0) _idle.TrySetResult();
        }
        return _idle.Task;
    }

    private static void ThrowClosed() => throw new FencedException("The storage was closed or crashed; open it again.");
}
