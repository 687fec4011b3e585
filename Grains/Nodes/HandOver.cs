using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Grains;

/// <summary>
/// Transfers leadership away from a node that is about to stop. The transfers continue until the node has stopped,
/// because other nodes may make it the leader of more groups in the meantime.
/// </summary>
internal sealed class HandOver(NodeName node, ILogger logger, CancellationToken stopping)
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(20);

    private volatile Func<NodeName, bool> _leaves = _ => false;

    /// <summary>Whether the hand-over has begun.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>Completes after the node has begun to stop.</summary>
    public Task Ended { get; private set; } = Task.CompletedTask;

    /// <param name="store">Null if the node is not part of a formed cluster: then it leads nothing.</param>
    /// <param name="leaves">Tells whether another node is also about to stop. Such nodes are not made leaders.</param>
    /// <returns>The number of groups that the node still leads after <paramref name="limit"/>. Returns 0 as soon as the
    /// node leads no group.</returns>
    public async Task<int> BeginAsync(StoreNode? store, TimeSpan limit, Func<NodeName, bool> leaves)
    {
        HasBegun = true;
        if (store is null) return 0;
        _leaves = leaves;
        SiloNodeLog.HandsOver(logger, node);
        var none = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Ended = Task.WhenAll(Ended, Task.Run(() => ContinueAsync(store, none), CancellationToken.None));
        await none.Task.WaitAsync(limit).Ended();
        return none.Task.IsCompleted ? 0 : store.Replicas.Count(replica => replica.Phase == ReplicaPhase.Leader);
    }

    private async Task ContinueAsync(StoreNode store, TaskCompletionSource none)
    {
        do
        {
            if (store.HandOver(_leaves) == 0) none.TrySetResult();
            await Task.Delay(Period, stopping).Ended();
        }
        while (!stopping.IsCancellationRequested);
    }
}
