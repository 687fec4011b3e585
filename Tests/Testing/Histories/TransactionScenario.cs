using System.Diagnostics;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Linearizability;
using Orleans.Raft.Testing;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Histories;

/// <summary>Runs a <see cref="TransactionLoad"/> on a real cluster, while groups split and a leader is killed and
/// started again.</summary>
public sealed class TransactionScenario(IKeyValueStore store, IClusterAdministration administration)
{
    private const int Callers = 6;

    /// <summary>This many calls of every kind must succeed between two faults.</summary>
    private static readonly int SuccessesPerStage = Effort.Of(2, thorough: 5);

    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);

    /// <summary>How long callers pause while a node is starting, so that the node gets enough CPU time.</summary>
    private static readonly TimeSpan RestDuringStart = TimeSpan.FromMilliseconds(200);

    /// <summary>Callers rest after every call in a plain run, which leaves processor time to other tests.</summary>
    private readonly SharedRest _rest = new(TimeSpan.FromMilliseconds(Effort.Of(50, thorough: 0)), TimeProvider.System);

    private readonly TransactionLoad _load = new(["!", "A", "Z", "z"], TimeProvider.System);
    private Task[] _running = [];
    private volatile bool _hasEnded;
    private volatile bool _isStarting;

    /// <returns>The work that was done, in one line.</returns>
    /// <exception cref="LinearizabilityException">The history has an anomaly.</exception>
    public async Task<string> RunAsync(Func<NodeName, Task> killAsync, Func<NodeName, Task> startAsync)
    {
        using var stop = new CancellationTokenSource();
        Task[] callers = [.. Enumerable.Range(0, Callers).Select(seed => Task.Run(() => CallAsync(new Random(seed))))];
        _running = [.. callers, Task.Run(() => _load.WatchAsync(() => store, stop.Token))];
        try
        {
            await WaitForWorkAsync();
            await SplitAsync("Atxn/e");
            // Kill the first group's leader, because that group records the commit decision of most transactions.
            NodeName? leader = null;
            await WaitAsync("a leader of the first group",
                async () => (leader = (await administration.GetStatusAsync()).Groups[0].Leader) is not null);
            await killAsync(leader!.Value);
            await WaitForWorkAsync();
            _isStarting = true;
            await startAsync(leader.Value);
            _isStarting = false;
            await SplitAsync("!txn/account-4");
            _hasEnded = true;
            await Task.WhenAll(callers);
            if (await _load.FindAnomalyAsync(store, new DeadlineChecker()) is { } anomaly)
                throw new LinearizabilityException(anomaly);
            return string.Join(", ", _load.CountWork().Select(work => $"{work.Key} {work.Value}"));
        }
        finally
        {
            _hasEnded = true;
            await stop.CancelAsync();
            await Task.WhenAll(_running);
        }
    }

    private async Task CallAsync(Random random)
    {
        while (!_hasEnded)
        {
            await _load.CallAsync(store, random);
            await (_isStarting ? Task.Delay(RestDuringStart) : _rest.TakeAsync());
        }
    }

    private async Task SplitAsync(string key)
    {
        using var deadline = new CancellationTokenSource(Deadline);
        await administration.CompleteAsync(
            new SplitRequest(Operation.Bytes(key)), TimeProvider.System, cancellationToken: deadline.Token);
        await WaitForWorkAsync();
    }

    private async Task WaitForWorkAsync()
    {
        foreach ((string kind, int before) in _load.CountWork())
            await WaitAsync($"more {kind}", () => Task.FromResult(_load.CountWork()[kind] >= before + SuccessesPerStage));
    }

    private async Task WaitAsync(string what, Func<Task<bool>> condition)
    {
        long start = Stopwatch.GetTimestamp();
        while (!await condition())
        {
            if (Stopwatch.GetElapsedTime(start) > Deadline) throw new TimeoutException($"Waited too long for {what}.");
            // The wait also ends if a caller or the watch fails.
            await await Task.WhenAny([Task.Delay(50), .. _running]);
        }
    }
}
