using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Orleans.Raft.Chaos.Providers;

/// <summary>
/// Lets 256 callers change accounts while silos are killed, restarted in turn, and paused. No atomic call may fail, and
/// each balance must equal its acknowledged calls. Plain calls run beside them as the control, and must show failures.
/// </summary>
internal sealed class AtomicCallsRun(Silos silos)
{
    private const int Callers = 256, PlainCallers = 32, Accounts = 128;

    private readonly long[] _cash = new long[Accounts], _savings = new long[Accounts];
    private readonly ConcurrentQueue<string> _failures = [];
    private IGrainFactory _grains = null!;
    private int _acknowledged, _refused, _plainFailures;

    public async Task<bool> RunAsync(int kills)
    {
        Console.WriteLine($"data and logs: {silos.Folder}");
        await silos.StartMissingAsync();
        using IHost host = new HostBuilder().UseOrleansClient(client => client.UseOrleansRaft(silos.Seeds)).Build();
        await host.StartAsync();
        _grains = host.Services.GetRequiredService<IGrainFactory>();

        using var stop = new CancellationTokenSource();
        Task<TimeSpan[]> calling = Task.WhenAll(
            Enumerable.Range(0, Callers + PlainCallers).Select(caller => Task.Run(() => CallAsync(caller, stop.Token))));
        string? problem = await new SiloFaults(silos, () => _acknowledged).MakeAsync(kills);
        await stop.CancelAsync();
        TimeSpan slowest = (await calling).Take(Callers).Max();
        Console.WriteLine($"atomic: {_acknowledged} acknowledged, {_refused} refused by their method, {_failures.Count} failed, "
            + $"and the slowest took {slowest.TotalSeconds:0.0} s; plain: {_plainFailures} failed");
        problem ??= _failures.FirstOrDefault() ?? await CompareAsync()
            ?? (_plainFailures == 0 ? "no plain call has failed, so the faults prove nothing" : null);
        Console.WriteLine(problem is null ? "verdict: ok" : $"verdict: FAILED: {problem}");
        silos.Dispose();
        if (problem is null) Directory.Delete(silos.Folder, recursive: true);
        return problem is null;
    }

    /// <returns>The time of the slowest call.</returns>
    private async Task<TimeSpan> CallAsync(int caller, CancellationToken stop)
    {
        TimeSpan slowest = default;
        for (var random = new Random(caller); !stop.IsCancellationRequested; await Task.Delay(20, CancellationToken.None))
        {
            (int account, int transfer, int withdrawal) = (random.Next(Accounts), random.Next(2) * random.Next(200), random.Next(120));
            long start = Stopwatch.GetTimestamp();
            try
            {
                if (caller >= Callers)
                {
                    await _grains.GetGrain<IAccountGrain>(Accounts + account).ChangePlain(transfer, withdrawal);
                    continue;
                }
                await (caller % 4 == 0
                    ? _grains.GetGrain<ITellerGrain>(account).Change(transfer, withdrawal)
                    : _grains.GetGrain<IAccountGrain>(account).Change(transfer, withdrawal));
                Interlocked.Add(ref _cash[account], transfer - withdrawal);
                Interlocked.Add(ref _savings[account], -transfer);
                Interlocked.Increment(ref _acknowledged);
            }
            catch (ArithmeticException)
            {
                if (caller < Callers) Interlocked.Increment(ref _refused);
            }
            catch (Exception failure) when (Checks.IsExpected(failure))
            {
                if (caller < Callers) _failures.Enqueue($"an atomic call has failed: {failure}");
                else Interlocked.Increment(ref _plainFailures);
            }
            slowest = TimeSpan.FromTicks(Math.Max(slowest.Ticks, Stopwatch.GetElapsedTime(start).Ticks));
        }
        return slowest;
    }

    private async Task<string?> CompareAsync()
    {
        for (int account = 0; account < Accounts; account++)
        {
            (long, long) found = await _grains.GetGrain<IAccountGrain>(account).Read(), expected = (_cash[account], _savings[account]);
            if (found != expected) return $"account {account} has {found}, but its acknowledged calls add up to {expected}";
        }
        return null;
    }
}
