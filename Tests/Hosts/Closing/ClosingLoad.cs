using System.Diagnostics;
using Orleans.Raft.Chaos;
using Orleans.Raft.Histories;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Linearizability;
using Orleans.Raft.Processes;
using HistoryLoad = Orleans.Raft.Histories.HistoryLoad;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Hosts;

/// <summary>
/// Two clients that stay connected, and of which no call may fail. One has this build's library and records a history
/// of all groups. The other is a <c>kv</c> that appends to one key.
/// </summary>
internal sealed class ClosingLoad : IDisposable
{
    private const int Burst = 20;

    private static readonly TimeSpan s_deadline = TimeSpan.FromMinutes(1);

    private readonly string _name;
    private readonly StoreLink _link = new(1);
    private readonly ShellProcess _kv;
    private readonly HistoryLoadOptions _options;
    private readonly HistoryLoad _load;
    private readonly TaskCompletionSource _end = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Func<int, Task> _awaitAnswers = _ => throw new InvalidOperationException("The load is not started.");
    private Task _calling = Task.CompletedTask;
    private Task<int> _appending = Task.FromResult(0);

    /// <param name="name">Is part of the keys.</param>
    public ClosingLoad(string name, ProcessStartInfo kv, string kvLog)
    {
        _name = name;
        _kv = ShellProcess.Start(kv, kvLog);
        _options = new([.. from first in "!@Zq" from last in "ab" select ($"{first}", $"{first}{name}-{last}")])
        {
            LeaseReadPercent = 0,
        };
        _load = new HistoryLoad(Store, _options);
    }

    public IKeyValueStore Store => _link.StoreOf(0);

    private string AppendedKey => $"appended-{_name}";

    /// <summary>Returns once both clients have been served.</summary>
    /// <param name="client">Runs <c>Chaos.Silos</c> with one client.</param>
    public async Task StartAsync(ProcessStartInfo client, string log)
    {
        await _link.StartAsync(() => StoreProcess.StartAsync(client, log, CancellationToken.None));
        await AppendAsync();
        _appending = KeepAppendingAsync();
        _calling = _load.RunWhileAsync(1, answeredAsync =>
        {
            _awaitAnswers = answeredAsync;
            return _end.Task;
        });
        await _awaitAnswers(Burst);
    }

    /// <summary>
    /// Keeps calls in flight during a step. At other times the callers rest between bursts, or they would starve a
    /// starting silo on a small machine.
    /// </summary>
    public async Task<T> AtFullSpeedAsync<T>(Func<Task<T>> step)
    {
        await _awaitAnswers(Burst).WaitAsync(s_deadline);
        Task<T> stepping = step();
        while (!stepping.IsCompleted) await _awaitAnswers(Burst).WaitAsync(s_deadline);
        if (_appending.IsFaulted) await _appending;
        return await stepping;
    }

    /// <summary>Lets the last calls end, and then ends both clients.</summary>
    public async Task StopAsync()
    {
        _end.SetResult();
        await Task.WhenAll(_calling, _appending);
        Dispose();
    }

    /// <summary>Reads all keys once more, and checks the answers and writes of a load that has stopped.</summary>
    /// <returns>The figures, in one line.</returns>
    /// <exception cref="ChaosException">A call has failed, or a write is lost or applied twice.</exception>
    public async Task<string> JudgeAsync(IKeyValueStore reader, string picture)
    {
        foreach ((string partition, string key) in _options.Keys)
        {
            var get = Operation.Get(partition, key);
            int id = _load.History.Invoke(_options.Clients, get, Stopwatch.GetTimestamp());
            _load.History.Complete(id, await reader.ExecuteAsync(get), Stopwatch.GetTimestamp());
        }
        string verdict = CutTrial.Judge(_load.History, picture);
        IReadOnlyList<HistoryEntry> entries = _load.History.Entries();
        if (entries.Count(entry => entry.Outcome != OperationOutcome.Answered) is > 0 and var failed)
            throw new ChaosException($"{failed} calls of the {_name} client have failed.");
        int appends = await _appending;
        int? length = (await reader.ExecuteAsync(Operation.Get("", AppendedKey))).Value?.Length;
        if (length != appends) throw new ChaosException($"{AppendedKey} has {length} of {appends} appends.");
        TimeSpan slowest = entries.Max(entry => Stopwatch.GetElapsedTime(entry.InvokedAt, entry.ReturnedAt));
        return $"{_name} clients: {verdict}; the slowest took {slowest.TotalMilliseconds:0} ms; "
            + $"{appends} appends, each applied once";
    }

    public void Dispose()
    {
        _end.TrySetResult();
        _kv.Dispose();
        _link.Dispose();
    }

    /// <returns>The number of appends, including the one of the start.</returns>
    private async Task<int> KeepAppendingAsync()
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        int count = 1;
        for (; await pace.WaitForNextTickAsync() && !_end.Task.IsCompleted; count++) await AppendAsync();
        return count;
    }

    private async Task AppendAsync()
    {
        string? answer = await _kv.SendAsync($"append {AppendedKey} x") ? await _kv.ReadLineAsync(s_deadline) : null;
        if (answer != "OK") throw new ChaosException($"The {_name} kv has answered: {answer ?? _kv.Errors}");
    }
}
