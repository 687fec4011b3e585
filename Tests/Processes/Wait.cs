using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.Processes;

/// <summary>
/// Waits in real time for a condition that nothing signals. Each method throws a <see cref="TimeoutException"/> if the
/// condition does not hold at the deadline.
/// </summary>
public static class Wait
{
    public static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);

    public static Task UntilAsync(Func<bool> isMet, [CallerArgumentExpression(nameof(isMet))] string condition = "") =>
        UntilAsync(condition, isMet);

    public static Task UntilAsync(
        Func<Task<bool>> isMet, [CallerArgumentExpression(nameof(isMet))] string condition = "") =>
        UntilAsync(condition, isMet);

    public static Task UntilAsync(string condition, Func<bool> isMet) =>
        UntilAsync(condition, () => Task.FromResult(isMet()));

    public static Task UntilAsync(string condition, Func<Task<bool>> isMet) =>
        UntilSolvedAsync(async () => await isMet() ? null : $"still waiting until {condition}");

    /// <param name="findProblem">Says why the condition does not hold yet; null once it holds.</param>
    /// <param name="deadline">Null for <see cref="Deadline"/>.</param>
    public static async Task UntilSolvedAsync(
        Func<Task<string?>> findProblem, TimeSpan? deadline = null, CancellationToken cancellation = default)
    {
        long start = Stopwatch.GetTimestamp();
        while (await findProblem() is { } problem)
        {
            TimeSpan waited = Stopwatch.GetElapsedTime(start);
            if (waited > (deadline ?? Deadline))
                throw new TimeoutException($"After {(int)waited.TotalSeconds} s: {problem}");
            // Many conditions ask all silos or open a connection, so a long wait asks less often.
            await Task.Delay((int)Math.Clamp(waited.TotalMilliseconds / 4, 20, 200), cancellation);
        }
    }
}
