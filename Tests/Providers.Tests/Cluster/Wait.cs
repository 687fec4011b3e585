using System.Runtime.CompilerServices;

namespace Orleans.Raft.Providers.Tests;

internal static class Wait
{
    public static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);

    /// <summary>Waits for a condition that nothing signals.</summary>
    public static async Task UntilAsync(
        Func<Task<bool>> isMet, [CallerArgumentExpression(nameof(isMet))] string condition = "")
    {
        using var limit = new CancellationTokenSource(Deadline);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!await isMet())
        {
            Assert.False(limit.IsCancellationRequested, $"Not within {Deadline}: {condition}");
            await timer.WaitForNextTickAsync();
        }
    }
}
