using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Orleans.Raft.Bench;

/// <summary>
/// Starts calls at a fixed rate, whether or not earlier ones were answered, as the requests of a web site arrive. A
/// call's latency counts from its planned time, so a pause of this process or of the store hides nothing.
/// </summary>
/// <param name="kinds">The calls take these numbers in turn, from 0, and each kind is counted separately.</param>
/// <param name="call">Gets the kind.</param>
internal sealed partial class FixedRate(int perSecond, int kinds, Func<int, Task> call)
{
    /// <summary>Makes the calls of this duration, and waits for their answers.</summary>
    public Task<CallTimes> RunAsync(TimeSpan duration, CancellationToken token) =>
        RunAsync(planned => planned >= duration, token);

    /// <summary>Makes calls until a task has ended, and waits for their answers.</summary>
    public Task<CallTimes> RunAsync(Task until, CancellationToken token) => RunAsync(_ => until.IsCompleted, token);

    /// <summary>The timers of .NET count whole milliseconds, which is about the latency to measure.</summary>
    private static void Sleep(TimeSpan time)
    {
        if (OperatingSystem.IsLinux()) _ = SleepMicroseconds((uint)Math.Ceiling(time.TotalMicroseconds));
        else Thread.Sleep(time);
    }

    [LibraryImport("libc", EntryPoint = "usleep")]
    private static partial int SleepMicroseconds(uint microseconds);

    private async Task<CallTimes> RunAsync(Func<TimeSpan, bool> isOver, CancellationToken token)
    {
        var times = new CallTimes();
        await Task.WhenAll(await Task.Factory.StartNew(
            () => StartCalls(times, isOver, token), token, TaskCreationOptions.LongRunning, TaskScheduler.Default));
        token.ThrowIfCancellationRequested();
        return times;
    }

    /// <returns>The calls that may still be unanswered.</returns>
    private Queue<Task> StartCalls(CallTimes times, Func<TimeSpan, bool> isOver, CancellationToken token)
    {
        var calls = new Queue<Task>();
        var clock = Stopwatch.StartNew();
        for (long number = 0; ; number++)
        {
            var planned = TimeSpan.FromTicks(number * TimeSpan.TicksPerSecond / perSecond);
            if (isOver(planned) || token.IsCancellationRequested) return calls;
            while (planned - clock.Elapsed is { Ticks: > 0 } early) Sleep(early);
            calls.Enqueue(TimeAsync((int)(number % kinds), planned));
            while (calls.TryPeek(out Task? oldest) && oldest.IsCompleted) calls.Dequeue();
        }

        async Task TimeAsync(int kind, TimeSpan planned)
        {
            Task answer = CallAsync(kind);
            await answer.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            times.Add(kind, planned, clock.Elapsed - planned,
                answer.IsCompletedSuccessfully ? null : CallTimes.NameOfFailure(answer));
        }
    }

    /// <summary>Turns an immediate exception into a failed task.</summary>
    private async Task CallAsync(int kind) => await call(kind);
}
