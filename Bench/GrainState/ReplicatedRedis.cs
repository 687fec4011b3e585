using Orleans.Storage;
using StackExchange.Redis;

namespace Orleans.Raft.Bench;

/// <summary>
/// Orleans' Redis storage on a primary with two replicas. A write ends once one replica has it too, as with this store.
/// A <c>WAIT</c> follows the writes on their connection without a round trip, and all writes since the last one share it.
/// </summary>
internal sealed class ReplicatedRedis(IGrainStorage primary, IConnectionMultiplexer redis) : IGrainStorage
{
    private readonly Lock _lock = new();

    // Redis 7.2 acknowledges replication before the replica's flush, and has a command that waits for that flush.
    private readonly bool _hasWaitAof = redis.GetServers()[0].Version >= new Version(7, 2);

    private TaskCompletionSource? _nextWait;
    private bool _isWaiting;

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        primary.ReadStateAsync(stateName, grainId, grainState);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        Task.WhenAll(primary.ClearStateAsync(stateName, grainId, grainState), ReplicatedAsync());

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        Task.WhenAll(primary.WriteStateAsync(stateName, grainId, grainState), ReplicatedAsync());

    private Task ReplicatedAsync()
    {
        Task replicated;
        lock (_lock)
        {
            replicated = (_nextWait ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            if (_isWaiting) return replicated;
            _isWaiting = true;
        }
        _ = KeepWaitingAsync();
        return replicated;
    }

    private async Task KeepWaitingAsync()
    {
        while (TakeNext() is { } covered)
        {
            Task waiting = WaitAsync();
            await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            covered.SetFromTask(waiting);
        }
    }

    /// <summary>
    /// A replica that gets writes together with the question of <c>WAITAOF</c> answers before it has flushed them, and
    /// reports again only after a second. So <c>WAIT</c> comes first, and a batch keeps later writes behind both.
    /// </summary>
    private Task WaitAsync()
    {
        IBatch batch = redis.GetDatabase().CreateBatch();
        Task received = batch.ExecuteAsync("WAIT", 1, 0);
        Task flushed = _hasWaitAof ? batch.ExecuteAsync("WAITAOF", 1, 1, 0) : Task.CompletedTask;
        batch.Execute();
        return Task.WhenAll(received, flushed);
    }

    private TaskCompletionSource? TakeNext()
    {
        lock (_lock)
        {
            (TaskCompletionSource? next, _nextWait) = (_nextWait, null);
            _isWaiting = next is not null;
            return next;
        }
    }
}
