using System.Runtime.CompilerServices;

namespace Orleans.Raft.Grains;

internal static class TaskEnds
{
    /// <summary>Waits for a task's end on the present scheduler, and does not throw. The task holds the outcome.</summary>
    public static ConfiguredTaskAwaitable Ended(this Task task) =>
        task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
}
