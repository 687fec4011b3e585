namespace Orleans.Raft.Node;

/// <summary>Tells any thread whether a replica has stopped, and why. Only the replica's turn sets it.</summary>
internal sealed class StopSignal
{
    private readonly TaskCompletionSource _completed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string? _reason;
    private volatile bool _hasFailed;
    private volatile bool _isDamaged;

    /// <summary>Null while the replica works.</summary>
    public string? Reason => _reason;

    public bool HasFailed => _hasFailed;

    /// <summary>Whether it stopped because its rows are damaged.</summary>
    public bool IsDamaged => _isDamaged;

    /// <summary>Whether it stopped at a patch of a damaged row, and still holds its other rows for a recovery.</summary>
    public bool KeepsRows { get; set; }

    /// <summary>The key of that row; null if it has not stopped at one.</summary>
    public byte[]? DamagedKey { get; private set; }

    public Task Completed => _completed.Task;

    /// <summary>Marks the replica as stopped; false if it already was, and then the first reason stays.</summary>
    public bool TrySet(string reason, bool failed, Exception? failure)
    {
        if (_reason is not null) return false;
        // Another thread that sees the failure must see this too.
        DamagedKey = (failure as DivergedRowException)?.Key;
        KeepsRows = DamagedKey is not null;
        _hasFailed = failed;
        _isDamaged = EngineDamage.IsIn(failure) || KeepsRows;
        _reason = reason;
        return true;
    }

    /// <summary>Call it once the waiting requests are answered.</summary>
    public void Complete() => _completed.TrySetResult();
}
