using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Coordination;

/// <summary>A lock that passes to the next caller if its holder dies.</summary>
/// <param name="lifetime">How long a holder has the lock unless it renews or releases it.</param>
public sealed class StoreLock(IKeyValueStore store, string name, string owner, TimeSpan lifetime)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>Waits for the lock.</summary>
    /// <returns>The fencing token, which is larger than that of every earlier holder.</returns>
    public async Task<long> TakeAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            WriteResult put = await store.PutAsync(name, owner, ifVersion: 0, lifetime, cancellationToken);
            if (put.Applied) return put.Version;
            await Task.Delay(Pause, cancellationToken);
        }
    }

    /// <summary>Extends the lock to a full lifetime from now.</summary>
    /// <returns>A result whose version is the new fencing token. The renewal is not applied if the lock was
    /// lost.</returns>
    public Task<WriteResult> RenewAsync(long token) => store.PutAsync(name, owner, ifVersion: token, lifetime);

    public Task ReleaseAsync(long token) => store.DeleteAsync(name, ifVersion: token);

    /// <summary>Writes only if the token's holder still has the lock. A service outside the store gets the same
    /// protection by refusing every token that is smaller than one it has seen.</summary>
    public async Task<bool> WriteAsync(long token, string key, string value) =>
        (await store.Transaction().RequireVersion(name, token).Put(key, value).CommitAsync()).Committed;
}
