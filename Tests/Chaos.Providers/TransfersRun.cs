using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Chaos.Providers;

/// <summary>
/// Lets 256 callers make crossing transfers between 100 purses of a closed cluster, while silos are killed, restarted
/// in turn, and paused. A call may only time out, and is then repeated under its name. Every balance must be exact
/// once all staged calls are delivered.
/// </summary>
internal sealed class TransfersRun(Silos silos)
{
    private const int Callers = 256, Purses = 100;

    private readonly long[] _cents = new long[Purses], _refunds = new long[Purses];
    private readonly ConcurrentQueue<string> _failures = [];
    private IGrainFactory _grains = null!;
    private int _acknowledged, _timeouts;

    public async Task<bool> RunAsync(int kills)
    {
        Console.WriteLine($"data and logs: {silos.Folder}");
        string token = silos.Token = SecretText.MakeToken();
        await silos.StartMissingAsync();
        using IHost host = new HostBuilder().UseOrleansClient(client =>
            client.UseOrleansRaft(silos.Seeds).UseOrleansRaftSecurity(security => security.Token = token)).Build();
        await host.StartAsync();
        _grains = host.Services.GetRequiredService<IGrainFactory>();

        using var stop = new CancellationTokenSource();
        Task calling = Task.WhenAll(
            Enumerable.Range(0, Callers).Select(caller => Task.Run(() => CallAsync(caller, stop.Token))));
        string? problem = await new SiloFaults(silos, () => _acknowledged).MakeAsync(kills);
        await stop.CancelAsync();
        await calling.WaitAsync(Silos.Deadline);
        long start = Stopwatch.GetTimestamp();
        var calls = new CallInspector(host.Services.GetRequiredService<IKeyValueStore>());
        problem ??= _failures.FirstOrDefault() ?? await Checks.UntilFineAsync(() => FindWaitingAsync(calls));
        TimeSpan late = Stopwatch.GetElapsedTime(start);
        Console.WriteLine($"transfers: {_acknowledged} acknowledged, {_refunds.Sum()} of them refused, {_timeouts} "
            + $"timeouts, {_failures.Count} failed; the last arrived {late.TotalSeconds:0.0} s after the last call");
        problem ??= await CompareAsync();
        Console.WriteLine(problem is null ? "verdict: ok" : $"verdict: FAILED: {problem}");
        silos.Dispose();
        if (problem is null) Directory.Delete(silos.Folder, recursive: true);
        return problem is null;
    }

    /// <remarks>One search can miss the report of a refusal that is stored while it reads.</remarks>
    private static async Task<string?> FindWaitingAsync(CallInspector calls)
    {
        for (int search = 0; search < 2; search++)
            if (await calls.ListBacklogsAsync(maxCalls: 1, default) is [var one]) return $"{one.Oldest} still waits";
        return await calls.ListDeadAsync(default).AnyAsync() ? "a call has become a dead letter" : null;
    }

    private async Task CallAsync(int caller, CancellationToken stop)
    {
        var random = new Random(caller);
        for (int number = 0; !stop.IsCancellationRequested; number++)
        {
            (int sender, int receiver, int cents) = (random.Next(Purses), random.Next(Purses), random.Next(1, 1000));
            try
            {
                await TransferAsync($"{caller}-{number}", sender, receiver, cents);
            }
            catch (Exception failure) when (Checks.IsExpected(failure))
            {
                _failures.Enqueue($"a transfer has failed: {failure}");
                return;
            }
            if (PurseGrain.IsRefused(cents))
            {
                Interlocked.Increment(ref _refunds[sender]);
            }
            else
            {
                Interlocked.Add(ref _cents[sender], -cents);
                Interlocked.Add(ref _cents[receiver], cents);
            }
            Interlocked.Increment(ref _acknowledged);
            // The silos need some of the machine to start again.
            await Task.Delay(random.Next(400), CancellationToken.None);
        }
    }

    private async Task TransferAsync(string name, int sender, int receiver, int cents)
    {
        while (true)
        {
            try
            {
                await AtomicCall.Named(name, () => _grains.GetGrain<IPurseGrain>(sender).Transfer(receiver, cents));
                return;
            }
            catch (TimeoutException)
            {
                Interlocked.Increment(ref _timeouts);
            }
        }
    }

    private async Task<string?> CompareAsync()
    {
        for (int key = 0; key < Purses; key++)
        {
            Purse purse = await _grains.GetGrain<IPurseGrain>(key).Read();
            if (purse.Disordered > 0) return $"purse {key} has got {purse.Disordered} transfers out of their order";
            (long, long) found = (purse.Cents, purse.Refunds), expected = (_cents[key], _refunds[key]);
            if (found != expected) return $"purse {key} has the cents and refunds {found} instead of {expected}";
        }
        return null;
    }
}
