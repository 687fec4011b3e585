namespace Orleans.Raft.Testing;

/// <summary>
/// Starts asynchronous work on a scheduler. It avoids <c>Unwrap</c>, which may use the thread pool and so make the
/// order of events depend on real time.
/// </summary>
internal static class StartedWork
{
    public static Task<T> On<T>(TaskScheduler scheduler, Func<Task<T>> work)
    {
        var end = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = Task.Factory.StartNew(() => FollowAsync(work, end), CancellationToken.None, TaskCreationOptions.None,
            scheduler);
        return end.Task;
    }

    public static Task On(TaskScheduler scheduler, Func<Task> work) => On(scheduler, async () =>
    {
        await work();
        return true;
    });

    private static async Task FollowAsync<T>(Func<Task<T>> work, TaskCompletionSource<T> end)
    {
        try
        {
            end.SetResult(await work());
        }
#pragma warning disable CA1031 // The exception is passed to the caller.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            end.SetException(failure);
        }
    }
}
