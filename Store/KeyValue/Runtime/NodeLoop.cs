namespace Orleans.Raft.KeyValue;

/// <summary>
/// Runs the store's short tasks in the order of their arrival, on as few threads as the load allows. The thread pool
/// would wake a thread for almost every task, which costs more than most turns of a replica. The order also creates
/// batches: a task that sends frames or begins a flush runs after the turns that are already queued, and includes their
/// output.
/// </summary>
/// <remarks>
/// Tasks may run concurrently: if a task arrives when the loop has been busy for a millisecond, the loop adds a thread.
/// A heavy load therefore uses all cores. A long task delays the queue only until another task arrives, which happens
/// at the next tick at the latest. A thread that has read messages from a socket can visit the loop, and then runs the
/// tasks that they cause itself.
/// </remarks>
/// <param name="threads">Supplies the threads.</param>
/// <param name="maxThreads">How many tasks may run at once.</param>
internal sealed class NodeLoop(TaskScheduler threads, TimeProvider time, int maxThreads) : TaskScheduler
{
    /// <summary>
    /// After being busy for this long, the loop adds a thread, and a running thread yields to other work.
    /// </summary>
    internal static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(1);

    /// <summary>A usual wait for a thread is far shorter.</summary>
    internal static readonly TimeSpan StarvedAfter = TimeSpan.FromMilliseconds(20);

    private readonly long _slice = (long)(Slice.TotalSeconds * time.TimestampFrequency);
    private readonly Lock _lock = new();

    // Guarded by the lock. Invariant: while a task waits, there is a worker.
    private readonly Queue<Task> _tasks = new();
    private int _workers;
    private long _workersChanged;

    // The workers that have not got a thread yet. They may wait long if the application blocks the thread pool.
    private int _starting;
    private long _startingSince;

    /// <summary>Raised for each new task, on the thread that has queued it.</summary>
    internal event Action? Queued;

    public override int MaximumConcurrencyLevel => maxThreads;

    /// <summary>Whether workers have waited for <see cref="StarvedAfter"/>, and none has got a thread.</summary>
    internal bool IsStarved
    {
        get
        {
            lock (_lock) return _starting > 0 && time.GetElapsedTime(_startingSince) >= StarvedAfter;
        }
    }

    /// <summary>Runs the queued tasks on the present thread, for up to a slice.</summary>
    /// <returns>Whether no task is left.</returns>
    internal bool Visit()
    {
        BeginVisit();
        return RunAsVisitor();
    }

    /// <summary>
    /// Counts the present thread as a worker, so that the tasks which it queues wake no other thread. It must call
    /// <see cref="EndVisit"/> soon.
    /// </summary>
    internal void BeginVisit()
    {
        long now = time.GetTimestamp();
        lock (_lock)
            if (_workers++ == 0) _workersChanged = now;
    }

    /// <summary>Begins a visit, which ends when the result is disposed of.</summary>
    internal Visitor Enter()
    {
        BeginVisit();
        return new Visitor(this);
    }

    /// <summary>Runs the queued tasks for up to a slice, unless another worker has only just begun.</summary>
    internal void EndVisit()
    {
        long now = time.GetTimestamp();
        lock (_lock)
        {
            if (_workers - _starting > 1 && now - _workersChanged < _slice)
            {
                _workers--;
                return;
            }
        }
        RunAsVisitor();
    }

    protected override void QueueTask(Task task)
    {
        long now = time.GetTimestamp();
        bool needsWorker;
        lock (_lock)
        {
            _tasks.Enqueue(task);
            needsWorker = _workers == 0 || (_workers < maxThreads && now - _workersChanged >= _slice);
            if (needsWorker)
            {
                _workers++;
                NoteStarting();
                _workersChanged = now;
            }
        }
        if (needsWorker) StartWorker(TaskCreationOptions.None);
        Queued?.Invoke();
    }

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) =>
        !taskWasPreviouslyQueued && Current == this && TryExecuteTask(task);

    protected override IEnumerable<Task> GetScheduledTasks()
    {
        lock (_lock) return [.. _tasks];
    }

    private bool RunAsVisitor()
    {
        if (RunSlice()) return true;
        lock (_lock)
        {
            if (_starting > 0)
            {
                _workers--;
                return false;
            }
            NoteStarting();
        }
        StartWorker(TaskCreationOptions.PreferFairness);
        return false;
    }

    private void NoteStarting()
    {
        if (_starting++ == 0) _startingSince = time.GetTimestamp();
    }

    private void StartWorker(TaskCreationOptions options) => Task.Factory.StartNew(
        static loop => ((NodeLoop)loop!).Work(), this, CancellationToken.None, options, threads);

    private void Work()
    {
        lock (_lock)
            if (--_starting > 0) _startingSince = time.GetTimestamp();
        if (RunSlice()) return;
        lock (_lock) NoteStarting();
        StartWorker(TaskCreationOptions.PreferFairness);
    }

    /// <returns>Whether no task is left. This thread is then no worker any more.</returns>
    private bool RunSlice()
    {
        long began = time.GetTimestamp();
        for (long now = began; now - began < _slice; now = time.GetTimestamp())
        {
            if (TakeOrRest(now) is not { } task) return true;
            TryExecuteTask(task);
        }
        return false;
    }

    private Task? TakeOrRest(long now)
    {
        lock (_lock)
        {
            if (_tasks.TryDequeue(out Task? task)) return task;
            _workers--;
            _workersChanged = now;
            return null;
        }
    }

    internal readonly struct Visitor(NodeLoop loop) : IDisposable
    {
        public void Dispose() => loop.EndVisit();
    }
}
