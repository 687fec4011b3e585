namespace Orleans.Raft.Extensions;

/// <summary>
/// Runs an asynchronous call for the synchronous methods of the cache and lock interfaces. The call runs on the thread
/// pool, because it would deadlock on the scheduler of a grain that is blocked waiting for it.
/// </summary>
internal static class Blocking
{
    public static void Run(Func<Task> call) => ProviderRuntime.System.Start(call).GetAwaiter().GetResult();

    public static T Run<T>(Func<Task<T>> call) => ProviderRuntime.System.Start(call).GetAwaiter().GetResult();
}
