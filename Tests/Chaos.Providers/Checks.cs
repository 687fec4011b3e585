using System.Diagnostics;
using Orleans.Raft.KeyValue;
using Orleans.Storage;

namespace Orleans.Raft.Chaos.Providers;

internal static class Checks
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    /// <summary>Whether a call may fail so while silos end.</summary>
    public static bool IsExpected(Exception failure) => failure is KeyValueException or OrleansException
        or TimeoutException or OperationCanceledException or InconsistentStateException;

    /// <summary>Checks until nothing is wrong, and returns the last problem if that takes too long.</summary>
    public static async Task<string?> UntilFineAsync(Func<Task<string?>> check)
    {
        for (var watch = Stopwatch.StartNew(); ; await Task.Delay(Period))
        {
            string? problem;
            try
            {
                problem = await check();
            }
            catch (Exception failure) when (IsExpected(failure))
            {
                problem = failure.Message;
            }
            if (problem is null || watch.Elapsed > Silos.Deadline) return problem;
        }
    }
}
