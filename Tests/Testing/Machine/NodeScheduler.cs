namespace Orleans.Raft.Testing;

/// <summary>
/// The scheduler of one simulated process: a lane of a <see cref="DeterministicScheduler"/>, which runs its tasks among
/// all others. Tasks pile up while it is paused, and are lost once it is discarded.
/// </summary>
public sealed class NodeScheduler : TaskScheduler
{
    private readonly DeterministicScheduler _owner;

    // The tasks that wait while the lane is paused, oldest first.
    private List<Task> _held = [];

    private bool _hasRun;

    internal NodeScheduler(DeterministicScheduler owner) => _owner = owner;

    public override int MaximumConcurrencyLevel => 1;

    public bool IsPaused { get; private set; }

    /// <summary>Null if the lane's tasks take no time.</summary>
    internal SimulatedCore? Core { get; set; }

    /// <summary>Whether its node was killed: nothing runs here any more.</summary>
    public bool IsDiscarded { get; private set; }

    /// <summary>Queues work without running it yet. The work never completes if the lane is discarded.</summary>
    public Task Start(Func<Task> work) => StartedWork.On(this, work);

    /// <summary>Queues work without running it yet. The work never completes if the lane is discarded.</summary>
    public Task<T> Start<T>(Func<Task<T>> work) => StartedWork.On(this, work);

    internal void Post(Action<object?> action, object? state) =>
        Task.Factory.StartNew(action, state, CancellationToken.None, TaskCreationOptions.None, this);

    /// <summary>Pauses this lane. To pause a node of a cluster, use <see cref="StoreCluster.Pause"/>.</summary>
    public void Pause()
    {
        if (IsPaused || IsDiscarded) return;
        IsPaused = true;
        _held = _owner.Withdraw(this);
    }

    public void Resume()
    {
        if (!IsPaused) return;
        IsPaused = false;
        foreach (Task task in _held) _owner.Queue(this, task);
        _held = [];
    }

    /// <summary>Drops all queued and future tasks.</summary>
    public void Discard()
    {
        IsDiscarded = true;
        IsPaused = false;
        _held = [];
        _owner.Withdraw(this);
    }

    /// <summary>Whether any task has run on this lane since the previous call.</summary>
    internal bool TakeHasRun()
    {
        bool hasRun = _hasRun;
        _hasRun = false;
        return hasRun;
    }

    internal void Execute(Task task)
    {
        _hasRun = true;
        TryExecuteTask(task);
        Core?.NoteRun(task);
    }

    protected override void QueueTask(Task task)
    {
        if (Core is null) Admit(task);
        else Core.Queue(this, task);
    }

    /// <summary>Queues a task that need not wait for a core.</summary>
    internal void Admit(Task task)
    {
        if (IsDiscarded) return;
        if (IsPaused) _held.Add(task);
        else _owner.Queue(this, task);
    }

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task> GetScheduledTasks() => [.. _held];
}
