using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>
/// Combines batches that are sent to the same silo at the same moment into one message, called a bundle. The overhead
/// of a message is far greater than the cost of its content. A batch waits only for work that is already queued, never
/// for a timer. Thread-safe.
/// </summary>
/// <param name="send">Sends batches that have the same grain key and kind, and gives each its reply.</param>
/// <param name="planReads">
/// Gets the bundles of linearizable reads that leave together, and returns their sender. If it returns null, they are
/// sent like other bundles.
/// </param>
internal sealed class Bundler(
    Func<IReadOnlyList<WaitingBatch>, Task> send, TaskScheduler scheduler,
    Func<IReadOnlyList<IReadOnlyList<WaitingBatch>>, WitnessedReads?>? planReads = null)
{
    /// <summary>A bundle is closed when it has this many bytes or batches.</summary>
    internal const int FullBytes = 256 << 10;
    internal const int FullBatches = 64;

    private const int MaxYields = 4;

    private readonly Lock _lock = new();
    private List<WaitingBatch> _waiting = [];

    public Task<GroupReply> SendAsync(WaitingBatch batch)
    {
        lock (_lock)
        {
            _waiting.Add(batch);
            if (_waiting.Count > 1) return batch.Task;
        }
        _ = Task.Factory.StartNew(static bundler => ((Bundler)bundler!).DepartAsync(), this, CancellationToken.None,
            TaskCreationOptions.DenyChildAttach | TaskCreationOptions.PreferFairness, scheduler);
        return batch.Task;
    }

    private async Task DepartAsync()
    {
        List<WaitingBatch> leaving;
        for (int yields = 0, seen = 1; ; yields++)
        {
            lock (_lock)
            {
                // Keep yielding as long as new batches arrive, because more are likely to follow.
                if (_waiting.Count == seen || yields == MaxYields)
                {
                    (leaving, _waiting) = (_waiting, []);
                    break;
                }
                seen = _waiting.Count;
            }
            await Task.Yield();
        }
        List<List<WaitingBatch>> bundles = [.. leaving.GroupBy(static batch => batch.Way).SelectMany(Divide)];
        // Planning runs inside SendOrFailAsync, which passes any exception to the callers of the batches.
        var reads = new Lazy<WitnessedReads?>(() => planReads?.Invoke(bundles.FindAll(HoldsLinearizableReads)));
        foreach (List<WaitingBatch> bundle in bundles) _ = SendOrFailAsync(bundle, reads);
    }

    private static bool HoldsLinearizableReads(List<WaitingBatch> bundle) =>
        bundle[0].Way.Kind == RequestKind.LinearizableRead;

    private static IEnumerable<List<WaitingBatch>> Divide(IEnumerable<WaitingBatch> batches)
    {
        List<WaitingBatch> bundle = [];
        int bytes = 0;
        foreach (WaitingBatch batch in batches)
        {
            if (bytes >= FullBytes || bundle.Count == FullBatches)
            {
                yield return bundle;
                (bundle, bytes) = ([], 0);
            }
            bundle.Add(batch);
            bytes += batch.Request.Batch.Length;
        }
        yield return bundle;
    }

    private async Task SendOrFailAsync(List<WaitingBatch> bundle, Lazy<WitnessedReads?> reads)
    {
        try
        {
            if (HoldsLinearizableReads(bundle) && reads.Value is { } witnessed) await witnessed.SendAsync(bundle);
            else await send(bundle);
        }
#pragma warning disable CA1031 // Every exception is passed to the callers.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            foreach (WaitingBatch batch in bundle) batch.TrySetException(failure);
        }
    }
}

/// <summary>A batch to send, and the task that completes with its reply.</summary>
/// <param name="key">The grain key that leads to the silo of the group's leader.</param>
internal sealed class WaitingBatch(int key, GroupId group, GroupRequest request) : TaskCompletionSource<GroupReply>
{
    public GroupId Group => group;

    public GroupRequest Request => request;

    /// <summary>The grain key and request kind, which all batches of one bundle share.</summary>
    public (int Key, RequestKind Kind) Way => (key, request.Kind);
}
