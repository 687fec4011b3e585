using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The result of visiting many states. An unreadable state does not stop the others from being visited.
/// </summary>
/// <param name="Left">The states that were left for later, or have failed.</param>
/// <param name="Failure">The first failure.</param>
internal readonly record struct Walk(long Left, Exception? Failure)
{
    private const int AtOnce = 64;

    /// <param name="tryVisit">Returns false to leave an item for later.</param>
    public static async Task<Walk> OverAsync<T>(
        IAsyncEnumerable<T> items, Func<T, Task<bool>> tryVisit, CancellationToken token)
    {
        (long left, Exception? first) = (0, null);
        await Together.ForEachAsync(items, AtOnce, async item =>
        {
            try
            {
                if (await tryVisit(item)) return;
            }
            catch (Exception failure) when (failure is not (KeyValueException or OperationCanceledException))
            {
                first ??= failure;
            }
            Interlocked.Increment(ref left);
        }, token);
        return new Walk(left, first);
    }
}
