using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Waits for several calls at once. Unlike <c>Task.WhenAll</c> and <c>Parallel</c>, it never leaves the caller's
/// scheduler.
/// </summary>
internal static class Together
{
    /// <summary>Waits for all calls, and then returns their results in order or throws the first failure.</summary>
    public static async Task<T[]> AllAsync<T>(IEnumerable<Task<T>> calls)
    {
        Task<T>[] started = [.. calls];
        await AllAsync((IEnumerable<Task>)started);
        return Array.ConvertAll(started, call => call.Result);
    }

    /// <summary>Waits for all calls, and then throws the first failure.</summary>
    public static Task AllAsync(IEnumerable<Task> calls) => Tasks.AwaitAllAsync(calls);

    /// <summary>Makes a call for each item, so many at a time. It ends at the first failure.</summary>
    public static async Task ForEachAsync<T>(
        IAsyncEnumerable<T> items, int atOnce, Func<T, Task> call, CancellationToken token)
    {
        await foreach (T[] some in items.Chunk(atOnce).WithCancellation(token)) await AllAsync(some.Select(call));
    }
}
