namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>
/// Threads for work that blocks, which the thread pool must not run. Work starts in the order of its arrival. Threads
/// start when they are needed, and end when they have been idle for a while. Thread-safe.
/// </summary>
/// <remarks>The runtime needs file descriptors to start a thread. So one thread always runs, until the engine closes.
/// </remarks>
internal sealed class Workers
{
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(5);

    private readonly object _lock = new();
    private readonly Queue<Action> _waiting = new();
    private readonly List<Action> _running = [];
    private readonly string _name;
    private readonly int _mostThreads;
    private int _threads;
    private int _idle;
    private int _fewestThreads = 1;

    public Workers(string name, int mostThreads)
    {
        (_name, _mostThreads) = (name, mostThreads);
        StartThread();
    }

    /// <summary>Identifies the work that has been running for the longest time; null if none runs.</summary>
    public object? Oldest
    {
        get
        {
            lock (_lock) return _running.FirstOrDefault();
        }
    }

    /// <summary>The task's continuations never run on a worker.</summary>
    public Task<T> RunAsync<T>(Func<T> work)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Add(() =>
        {
            try
            {
                result.SetResult(work());
            }
#pragma warning disable CA1031 // The caller gets the exception.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                result.SetException(failure);
            }
        });
        return result.Task;
    }

    /// <summary>Lets the last thread end too. Later work still runs.</summary>
    public void Release()
    {
        lock (_lock) _fewestThreads = 0;
    }

    private void Add(Action work)
    {
        lock (_lock)
        {
            _waiting.Enqueue(work);
            Monitor.Pulse(_lock);
            if (_waiting.Count <= _idle || _threads == _mostThreads) return;
            try
            {
                StartThread();
            }
            catch (OutOfMemoryException) when (_threads > 0)
            {
                // The work waits for one of the running threads.
            }
        }
    }

    private void StartThread()
    {
        lock (_lock)
        {
            new Thread(Work) { IsBackground = true, Name = _name }.UnsafeStart();
            _threads++;
        }
    }

    private void Work()
    {
        while (RunNext())
        {
        }
    }

    private bool RunNext()
    {
        Action? work;
        lock (_lock)
        {
            while (!_waiting.TryDequeue(out work))
            {
                _idle++;
                bool isWoken = Monitor.Wait(_lock, IdleTime);
                _idle--;
                if (isWoken || _waiting.Count > 0 || _threads <= _fewestThreads) continue;
                _threads--;
                return false;
            }
            _running.Add(work);
        }
        work();
        lock (_lock) _running.Remove(work);
        return true;
    }
}
