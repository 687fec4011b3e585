using System.Runtime.ExceptionServices;

namespace Orleans.Raft.KeyValue;

internal static class Tasks
{
    /// <summary>Waits for all tasks, and then throws the first failure. Unlike <c>Task.WhenAll</c>, it never leaves the
    /// caller's scheduler.</summary>
    public static async Task AwaitAllAsync(IEnumerable<Task> tasks)
    {
        ExceptionDispatchInfo? first = null;
        foreach (Task task in tasks as Task[] ?? [.. tasks])
        {
            try
            {
                await task;
            }
#pragma warning disable CA1031 // The exception is rethrown below.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                first ??= ExceptionDispatchInfo.Capture(failure);
            }
        }
        first?.Throw();
    }
}
