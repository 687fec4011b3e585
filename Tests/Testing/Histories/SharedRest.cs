namespace Orleans.Raft.Histories;

/// <summary>Pauses the clients of a load. All resume at the same moment, so that their calls still overlap.</summary>
internal sealed class SharedRest(TimeSpan length, TimeProvider time)
{
    private readonly Lock _lock = new();
    private Task _rest = Task.CompletedTask;

    public Task TakeAsync()
    {
        lock (_lock) return _rest.IsCompleted ? _rest = Task.Delay(length, time) : _rest;
    }
}
