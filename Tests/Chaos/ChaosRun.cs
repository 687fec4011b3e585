using System.Globalization;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Linearizability;

namespace Orleans.Raft.Chaos;

/// <summary>What a run did and found.</summary>
/// <param name="Failures">The checks that failed; empty if the run passed.</param>
public sealed record ChaosResult(TimeSpan Elapsed, Tally Tally, int Histories, int Unique,
    IReadOnlyDictionary<string, int> Faults, IReadOnlyList<string> Failures);

/// <summary>
/// Runs load and faults, and judges the result. Histories are checked one after another, each on new keys, so a run of
/// hours needs no more memory than a run of seconds. The unique writes are read back at the end.
/// </summary>
/// <param name="directory">Receives the pictures of violations.</param>
public sealed class ChaosRun(IChaosHost host, ChaosOptions options, string directory, Action<string> report)
{
    /// <summary>A history or a run with a larger share of unknown outcomes proves too little.</summary>
    private const double MaxUnknownShare = 0.1;

    /// <summary>The number of attempts to read everything back. Each waits as long as a call may take.</summary>
    private const int ReadAttempts = 6;

    /// <summary>The share of operations that are unique writes. The rest are recorded in histories.</summary>
    private const double UniqueShare = 0.125;

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);

    private readonly Tally _tally = new();
    private readonly Pace _historyPace = new(options.OperationsPerSecond * (1 - UniqueShare));
    private readonly Pace _uniquePace = new(options.OperationsPerSecond * UniqueShare);
    private readonly List<string> _failures = [];
    private int _histories;
    private volatile bool _hasConclusiveHistory;
    private Func<string> _awaited = () => "";

    /// <summary>
    /// Returns the reason why a history is inconclusive. Returns null if the history is conclusive, or was cut short by
    /// the end of the run.
    /// </summary>
    public static string? FindWeakness(IReadOnlyList<HistoryEntry> entries)
    {
        int unknown = Count(entries, OperationOutcome.Unknown);
        int counted = entries.Count - Count(entries, OperationOutcome.Refused);
        // A single fault leaves one unknown outcome per client, so the share in a short history says little.
        if (counted < ChaosOptions.MostHistoryOperations || unknown <= counted * MaxUnknownShare) return null;
        return string.Create(CultureInfo.InvariantCulture, $"{unknown} of {counted} operations have an unknown "
            + $"outcome, more than {MaxUnknownShare:P0}; it says too little");
    }

    /// <summary>
    /// Finishes within <see cref="ChaosOptions.Limit"/>, and leaves nothing running in the background.
    /// </summary>
    /// <exception cref="OperationCanceledException">The run was interrupted before any check failed.</exception>
    public async Task<ChaosResult> RunAsync(CancellationToken interrupt)
    {
        foreach ((string kind, string reason) in host.Impossible) Say($"left out: {kind}: {reason}");
        using var end = CancellationTokenSource.CreateLinkedTokenSource(interrupt);
        end.CancelAfter(options.Limit);
        var nemesis = new Nemesis(host, options, _historyPace, Say);
        UniqueWriter[] writers = [.. Enumerable.Range(options.Clients, ChaosOptions.Writers)
            .Select(client => new UniqueWriter(host.StoreOf(client), client, _uniquePace, _tally))];
        try
        {
            await RunUntilAsync(nemesis, writers, end.Token);
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            if (!interrupt.IsCancellationRequested)
                Fail($"the run is not over after {options.Limit.TotalSeconds:F0} s; it waited for {_awaited()}");
        }
        foreach (string complaint in HostLogs.FindComplaints(directory)) Fail(complaint);
        string[] failures;
        lock (_failures) failures = [.. _failures];
        if (failures.Length == 0) interrupt.ThrowIfCancellationRequested();
        return new ChaosResult(_tally.Elapsed, _tally, _histories, writers.Sum(writer => writer.Acknowledged),
            nemesis.Counts, failures);
    }

    /// <param name="end">Aborts the whole run.</param>
    private async Task RunUntilAsync(Nemesis nemesis, UniqueWriter[] writers, CancellationToken end)
    {
        _awaited = () => "the store to start";
        await host.StartAsync(end);
        Say("started");
        _tally.Begin();
        using var stopLoad = new CancellationTokenSource();
        using var stopFaults = CancellationTokenSource.CreateLinkedTokenSource(end);
        Task<bool> writing = FindAsync(Task.WhenAll(writers.Select(writer => writer.RunAsync(stopLoad.Token))), end);
        Task<bool> reading = FindAsync(RunHistoriesAsync(stopLoad.Token), end);
        Task<bool> breaking = FindAsync(nemesis.RunAsync(stopFaults.Token, end), end);
        Task load = Task.WhenAll(writing, reading);
        try
        {
            await WaitUntilEnoughAsync(nemesis, end);
            await stopFaults.CancelAsync();
            _awaited = () => nemesis.Awaited;
            bool isWhole = await breaking.WaitAsync(end);
            if (isWhole) await WaitUntilConclusiveAsync(end);
            await stopLoad.CancelAsync();
            if (!isWhole) return;
            _awaited = () => "clients' last calls, and the last history to be checked";
            await load.WaitAsync(end);
            _awaited = () => "everything to be read back";
            foreach (string loss in await FindLossesAsync(writers).WaitAsync(end)) Fail(loss);
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // Keep what the run was waiting for at this moment, for the failure message.
            string awaited = _awaited();
            _awaited = () => awaited;
            throw;
        }
        finally
        {
            await stopFaults.CancelAsync();
            await stopLoad.CancelAsync();
            await EndAsync(nemesis, breaking, load, end);
        }
    }

    /// <summary>
    /// Awaits one of the run's tasks. An exception is recorded as a failed check, which ends the run.
    /// </summary>
    /// <returns>Whether the task succeeded.</returns>
    private async Task<bool> FindAsync(Task task, CancellationToken end)
    {
        try
        {
            await task;
            return true;
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            return false;
        }
#pragma warning disable CA1031 // Every exception is reported.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            Fail(failure is ChaosException ? failure.Message : failure.ToString());
            return false;
        }
    }

    /// <summary>
    /// Waits until the duration has passed, a full history was checked and every fault has occurred. Returns early
    /// if a check fails.
    /// </summary>
    private async Task WaitUntilEnoughAsync(Nemesis nemesis, CancellationToken end)
    {
        _awaited = () =>
        {
            List<string> missing = [.. nemesis.Counts.Where(fault => fault.Value == 0).Select(fault => fault.Key)];
            if (missing.Count > 0) missing = [$"fault {string.Join(", ", missing)}", nemesis.Awaited];
            return string.Join("; ", _histories == 0 ? missing.Prepend("a whole history") : missing);
        };
        while (!HasFailed && (_tally.Elapsed < options.Duration || _histories == 0 || !nemesis.HasDoneAll))
            await Task.Delay(Poll, end);
    }

    /// <summary>
    /// Lets the load continue without faults until enough operations are decided. A slow machine needs longer to
    /// recover from each fault, and more calls end with an unknown outcome meanwhile.
    /// </summary>
    private async Task WaitUntilConclusiveAsync(CancellationToken end)
    {
        _awaited = () => $"enough decided operations; {_tally.Unknown} of {_tally.Total} have an unknown outcome, and "
            + $"{_tally.Acknowledged} were acknowledged";
        while (!HasFailed && (!_hasConclusiveHistory || _tally.Acknowledged < options.HistoryOperations
            || _tally.Unknown > _tally.Total * MaxUnknownShare))
            await Task.Delay(Poll, end);
    }

    /// <summary>
    /// Shuts the run down. First waits for the current fault to be undone, then for the clients' last calls. Calls that
    /// are still running after that are aborted.
    /// </summary>
    private async Task EndAsync(Nemesis nemesis, Task breaking, Task load, CancellationToken end)
    {
        string late = $"after {options.EndLimit.TotalSeconds:F0} s";
        if (!await EndsAsync(breaking)) Fail($"told to stop, and still waiting for {nemesis.Awaited} {late}");
        if (!end.IsCancellationRequested && !await EndsAsync(load)) Fail($"clients' last calls do not end {late}");
        host.CutOff("the run is over");
        if (!await EndsAsync(load)) Fail($"aborted calls or a history check did not finish {late}");
    }

    private async Task<bool> EndsAsync(Task task)
    {
        await task.WaitAsync(options.EndLimit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return task.IsCompleted;
    }

    private async Task RunHistoriesAsync(CancellationToken stop)
    {
        IKeyValueStore[] stores = [.. Enumerable.Range(0, options.Clients).Select(host.StoreOf)];
        Task checking = Task.CompletedTask;
        for (int window = 1; !stop.IsCancellationRequested; window++)
        {
            var load = new HistoryLoad(stores, window, options.Seed, _historyPace, _tally);
            Task running = load.RunAsync(options.HistoryOperations, stop);
            // If a client fails, the answers recorded before that are still checked.
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await checking;
            int number = window;
            checking = Task.Run(() => Check(number, load.History), CancellationToken.None);
            if (!running.IsFaulted) continue;
            await checking;
            await running;
        }
        await checking;
    }

    private void Check(int number, History history)
    {
        IReadOnlyList<HistoryEntry> entries = history.Entries();
        long start = TimeProvider.System.GetTimestamp();
        LinearizabilityResult result = LinearizabilityChecker.Check(entries);
        TimeSpan took = TimeProvider.System.GetElapsedTime(start);
        string verdict = result.IsLinearizable ? "linearizable" : "NOT LINEARIZABLE";
        Say($"history {number}: {entries.Count} operations, {Count(entries, OperationOutcome.Refused)} refused, "
            + $"{Count(entries, OperationOutcome.Unknown)} of unknown outcome, {verdict}, checked in "
            + $"{took.TotalMilliseconds:F0} ms");
        if (!result.IsLinearizable)
        {
            string file = Path.Combine(directory, $"history-{number}");
            File.WriteAllLines($"{file}.txt", entries.Select(entry =>
                $"{entry.Invoked}-{(entry.Returned == long.MaxValue ? "" : entry.Returned)} {entry}"));
            File.WriteAllText($"{file}.html", ViolationPicture.Draw(entries, result));
            Fail($"history {number}: {result.Explain()}Picture: {file}.html; full history: {file}.txt");
        }
        if (FindWeakness(entries) is { } weakness) Say($"history {number}: {weakness}");
        else _hasConclusiveHistory = true;
        Interlocked.Increment(ref _histories);
    }

    private static int Count(IReadOnlyList<HistoryEntry> entries, OperationOutcome outcome) =>
        entries.Count(entry => entry.Outcome == outcome);

    private async Task<IReadOnlyList<string>> FindLossesAsync(UniqueWriter[] writers)
    {
        var losses = new List<string>();
        foreach (UniqueWriter writer in writers) losses.AddRange(await FindLossesAsync(writer));
        Say($"read back: {writers.Sum(writer => writer.Acknowledged)} acknowledged unique writes");
        return losses;
    }

    /// <summary>Retries a limited number of times, because an election may follow the last fault.</summary>
    private async Task<IReadOnlyList<string>> FindLossesAsync(UniqueWriter writer)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await writer.FindLossesAsync(host.StoreOf(0));
            }
            catch (UnavailableException) when (attempt < ReadAttempts)
            {
                Say("read back: the store is not available yet");
            }
            catch (UnavailableException failure)
            {
                return [$"the written data cannot be read back: {failure.Message}"];
            }
        }
    }

    private bool HasFailed
    {
        get
        {
            lock (_failures) return _failures.Count > 0;
        }
    }

    private void Fail(string failure)
    {
        lock (_failures) _failures.Add(failure);
        Say($"FAILED: {failure}");
    }

    private void Say(string line)
    {
        lock (_tally) report(FormattableString.Invariant($"{_tally.Elapsed.TotalSeconds,8:F1} s  {line}"));
    }
}
