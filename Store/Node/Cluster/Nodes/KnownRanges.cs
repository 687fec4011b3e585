using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>A node's current range map, and a way to wait for the next one. Thread-safe.</summary>
internal sealed class KnownRanges(RangeMap initial)
{
    private readonly Lock _lock = new();
    private volatile RangeMap _current = initial;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public RangeMap Current => _current;

    /// <summary>Replaces the map; false if <paramref name="change"/> returns the same instance.</summary>
    public bool Update(Func<RangeMap, RangeMap> change)
    {
        TaskCompletionSource changed;
        lock (_lock)
        {
            RangeMap before = _current;
            _current = change(before);
            if (ReferenceEquals(_current, before)) return false;
            changed = _changed;
            _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
        changed.SetResult();
        return true;
    }

    public Task WaitForChangeAsync(RangeMap seen)
    {
        lock (_lock) return ReferenceEquals(_current, seen) ? _changed.Task : Task.CompletedTask;
    }
}
