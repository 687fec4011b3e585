using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Chooses one silo for a piece of work, by a lock. Silos of 0.8.0 take the same locks.</summary>
/// <param name="instance">The locks' <see cref="OrleansRaftLockOptions.InstanceName"/>.</param>
internal sealed class JobTurns(IKeyValueStore store, string instance)
{
    private readonly RaftLockProvider _locks =
        new(store, new OrleansRaftLockOptions { InstanceName = instance }) { WaitsAfterRestore = false };

    /// <summary>Does the work unless another silo is doing it. Its token is cancelled if the lock is lost.</summary>
    /// <returns>Whether this silo has done it.</returns>
    public async Task<bool> TryAloneAsync(string name, Func<CancellationToken, Task> work, CancellationToken token)
    {
        await using RaftLockHandle? turn = await _locks.CreateLock(name).TryAcquireAsync(default, token);
        if (turn is null) return false;
        using var holding = CancellationTokenSource.CreateLinkedTokenSource(token, turn.HandleLostToken);
        try
        {
            await work(holding.Token);
            return true;
        }
        catch (OperationCanceledException) when (holding.IsCancellationRequested && !token.IsCancellationRequested)
        {
            throw new JobWaitsException("This silo has lost its turn.");
        }
    }

    /// <summary>Does the work unless some silo has done it for the same occasion within a day.</summary>
    /// <param name="done">The key of the row that names the last occasion.</param>
    /// <returns>Whether the work is done.</returns>
    public async Task<bool> TryOnceAsync(
        string name, byte[] done, string occasion, Func<CancellationToken, Task> work, CancellationToken token)
    {
        byte[] mark = ProviderKeys.Encode(occasion);
        // A stale read wakes no idle group.
        return await IsDoneAsync(Consistency.Stale, token) || await TryAloneAsync(name, async holding =>
        {
            if (await IsDoneAsync(default, holding)) return;
            await work(holding);
            await store.Transaction().Put(done, mark, TimeSpan.FromDays(1)).UseReserve().CommitAsync(holding);
        }, token);

        async Task<bool> IsDoneAsync(Consistency consistency, CancellationToken reading) =>
            await store.GetAsync(done, new ReadOptions(Consistency: consistency), reading) is { } row
            && row.Span.SequenceEqual(mark);
    }
}
