using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>
/// Asks the membership table whether this silo has been declared dead. A silo that was paused or cut off learns that
/// from Orleans only later. Callers that ask at the same time share one read. Thread-safe.
/// </summary>
/// <param name="table">Null if the application keeps its membership in another way.</param>
internal sealed class OwnDeath(ILocalSiloDetails self, ProviderRuntime runtime, IMembershipTable? table = null)
{
    private readonly Lock _lock = new();
    private Task _last = Task.CompletedTask;

    // The read that has not begun yet. One that has begun may miss what happened before a caller asked.
    private Task<bool>? _next;

    public ProviderRuntime Runtime => runtime;

    public Task<bool> IsDeclaredAsync(CancellationToken token)
    {
        if (table is null) return Task.FromResult(false);
        lock (_lock)
        {
            Task before = _last;
            _last = _next ??= runtime.Start(() => ReadAfterAsync(before, table));
            return _next.WaitAsync(token);
        }
    }

    private async Task<bool> ReadAfterAsync(Task before, IMembershipTable members)
    {
        await Task.WhenAny(before);
        lock (_lock) _next = null;
        // The providers of Orleans 11 refuse to read a single row.
        MembershipTableData found = await members.ReadAllAsync();
        // The rows of dead silos are removed after a while.
        return found.TryGet(self.SiloAddress) is not { Item1.Status: not SiloStatus.Dead };
    }
}
