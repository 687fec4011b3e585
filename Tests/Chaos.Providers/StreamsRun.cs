using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Chaos.Providers;

/// <summary>Publishes while silos end and start, and then checks every subscriber.</summary>
internal sealed class StreamsRun(Silos silos)
{
    private const int Streams = 16;

    /// <summary>Every stream must move on by this many events between two faults.</summary>
    private const int EventsBetweenFaults = 20;

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(100);

    private CheckedStream[] _streams = [];
    private int _failedCalls;

    public async Task<bool> RunAsync(int rounds)
    {
        Console.WriteLine($"data and logs: {silos.Folder}");
        await silos.StartMissingAsync();
        using IHost host = new HostBuilder()
            .UseOrleansClient(client => client.UseOrleansRaft(silos.Seeds).AddOrleansRaftStreams(Silos.Provider))
            .Build();
        await host.StartAsync();
        var client = host.Services.GetRequiredService<IClusterClient>();
        _streams =
            [.. Enumerable.Range(0, Streams).Select(n => new CheckedStream(client, $"s{n}", usesOutbox: n % 2 == 0))];
        await Task.WhenAll(_streams.Select(stream => stream.SubscribeAsync()));

        using var stop = new CancellationTokenSource();
        Task producing = Task.WhenAll(_streams.Select(stream => ProduceAsync(stream, stop.Token)));
        string? problem = await MakeFaultsAsync(rounds);
        await stop.CancelAsync();
        await producing;
        problem ??= await Checks.UntilFineAsync(async () =>
            (await Task.WhenAll(_streams.Select(stream => stream.CheckAsync())))
                .FirstOrDefault(found => found is not null));
        var inspector = new StreamInspector(host.Services.GetRequiredService<IKeyValueStore>());
        problem ??= (await inspector.GetDeadLettersAsync().FirstOrDefaultAsync())?.ToString();
        Console.WriteLine(
            $"{_streams.Sum(stream => stream.Acknowledged)} events acknowledged, {_failedCalls} calls failed, "
            + $"{_streams.Sum(stream => stream.Repeated)} deliveries repeated");
        Console.WriteLine(problem is null ? "verdict: ok" : $"verdict: FAILED: {problem}");
        silos.Dispose();
        if (problem is null) Directory.Delete(silos.Folder, recursive: true);
        return problem is null;
    }

    private async Task<string?> MakeFaultsAsync(int rounds)
    {
        for (int round = 0; round <= rounds; round++)
        {
            if (await WaitForProgressAsync() is { } problem) return problem;
            var watch = Stopwatch.StartNew();
            bool endsAll = round == rounds, kills = endsAll || round % 2 == 0;
            int[] victims = endsAll ? [.. Enumerable.Range(0, Silos.Count)] : [round % Silos.Count];
            await Task.WhenAll(victims.Select(silo => silos.EndAsync(silo, kills)));
            if (!endsAll && await WaitForProgressAsync() is { } stuck) return stuck;
            await silos.StartMissingAsync();
            Console.WriteLine($"round {round}: {(kills ? "killed" : "stopped")} silo {string.Join(", ", victims)}; "
                + $"back after {watch.Elapsed.TotalSeconds:F0} s");
        }
        return await WaitForProgressAsync();
    }

    private Task<string?> WaitForProgressAsync()
    {
        int[] wanted = Array.ConvertAll(_streams, stream => stream.AtClient + EventsBetweenFaults);
        return Checks.UntilFineAsync(() => Task.FromResult(Enumerable.Range(0, Streams)
            .Where(n => _streams[n].AtClient < wanted[n]).Select(n => $"s{n} does not move on").FirstOrDefault()));
    }

    private async Task ProduceAsync(CheckedStream stream, CancellationToken stop)
    {
        for (; !stop.IsCancellationRequested; await Task.Delay(Period, CancellationToken.None))
        {
            try
            {
                await stream.ProduceAsync();
            }
            catch (Exception failure) when (Checks.IsExpected(failure))
            {
                Interlocked.Increment(ref _failedCalls);
            }
        }
    }
}
