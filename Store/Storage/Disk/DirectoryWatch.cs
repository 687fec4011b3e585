namespace Orleans.Raft.Storage;

/// <summary>Checks once a second that nobody has deleted or replaced the files of an open storage.</summary>
internal sealed class DirectoryWatch : IDisposable
{
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private readonly LocalDisk _disk;
    private readonly ActivityGate _gate;
    private readonly Action<DiskException> _onLoss;
    private readonly ITimer _timer;
    private bool _isChecking;

    /// <param name="gate">Keeps the storage open during a check.</param>
    public DirectoryWatch(LocalDisk disk, ActivityGate gate, TimeProvider time, TaskScheduler scheduler,
        Action<DiskException> onLoss)
    {
        _disk = disk;
        _gate = gate;
        _onLoss = onLoss;
        _timer = time.CreateTimer(_ => Task.Factory.StartNew(CheckAsync, CancellationToken.None,
            TaskCreationOptions.DenyChildAttach, scheduler), null, Period, Period);
    }

    public void Dispose() => _timer.Dispose();

    private async Task CheckAsync()
    {
        if (Interlocked.Exchange(ref _isChecking, true)) return;
        try
        {
            if (await FindMissingAsync() is not { } path) return;
            _timer.Dispose();
            _onLoss(new DiskException(DiskFailure.NotFound, path, $"{path} was deleted, moved or replaced while the "
                + $"store ran, so {_disk.Description} no longer holds this node's data. Find out what removed it. Then "
                + "replace the node, or restore a backup if it was the only one."));
        }
        catch (Exception failure) when (failure is FencedException or DiskException)
        {
            // The storage has closed, or the disk gave an error that says nothing about the files. A disk that keeps
            // failing fails the next write.
        }
        finally
        {
            Volatile.Write(ref _isChecking, false);
        }
    }

    private async Task<string?> FindMissingAsync()
    {
        _gate.Enter();
        try
        {
            return await _disk.FindMissingAsync();
        }
        finally
        {
            _gate.Exit();
        }
    }
}
