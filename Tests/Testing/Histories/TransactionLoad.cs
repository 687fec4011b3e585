using System.Collections.Concurrent;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Linearizability;

namespace Orleans.Raft.Histories;

/// <summary>
/// Uses transactions, batches, ranges, counters, versions, times to live and a watch on any store, and checks all answers. The store must
/// hold none of its keys yet. Any thread may call it. It stays on the caller's scheduler, so simulations stay
/// deterministic.
/// </summary>
public sealed class TransactionLoad
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(50);

    private readonly TimeProvider _time;
    private readonly RowRecorder _rows;
    private readonly ListWorkload _lists;
    private readonly AccountWorkload _transfers;

    // Batches use separate accounts. A batch overwrites all balances, which would hide a wrong sum left by a transfer.
    private readonly AccountWorkload _batches;
    private readonly ExpiryWorkload _expiry;
    private readonly SeatWorkload _seats;
    private readonly CounterWorkload _counters;
    private readonly WatchRecorder _watch;
    private readonly CallKind[] _mix;
    private readonly ConcurrentDictionary<string, int> _successes = new();

    /// <param name="prefixes">The keys begin with these ASCII texts, which should lie in different groups.</param>
    public TransactionLoad(IReadOnlyList<string> prefixes, TimeProvider time)
    {
        var keys = new WorkloadKeys(prefixes);
        _time = time;
        _rows = new RowRecorder(time);
        _lists = new ListWorkload(keys, _rows);
        _transfers = new AccountWorkload(keys.Range("account", 0, 5), _rows);
        _batches = new AccountWorkload(keys.Range("batch", 1, 3), _rows);
        _expiry = new ExpiryWorkload(keys, _rows);
        string[] seats = [.. keys.Range("seat", 0, prefixes.Count).Take(3).Select(key => $"{key}/")];
        _seats = new SeatWorkload(Array.ConvertAll(seats, KeyRange.Prefix), seats);
        _counters = new CounterWorkload(keys.Range("counter", 0, 2), keys.Of("note", 2), _rows);
        _watch = new WatchRecorder(_rows, time);
        CallKind[] kinds =
        [
            new("list-transactions", 5, _lists.TransactAsync),
            new("list-appends", 3, _lists.AppendAsync),
            new("list-reads", 4, _lists.ReadAsync),
            new("transfers", 2, _transfers.TransferAsync),
            new("transfer-audits", 1, (store, _) => _transfers.AuditAsync(store)),
            new("batches", 1, _batches.OverwriteAsync),
            new("batch-audits", 1, (store, _) => _batches.AuditAsync(store)),
            new("bookings", 3, _seats.BookAsync),
            new("increments", 2, _counters.IncrementAsync),
            new("renewals", 1, _counters.RenewAsync),
            new("expiring-writes", 1, _expiry.PutAsync),
            new("expired-rows", 5, (store, _) => _expiry.ReadAsync(store)),
        ];
        _mix = [.. kinds.SelectMany(kind => Enumerable.Repeat(kind, kind.Weight))];
        foreach (CallKind kind in kinds) _successes[kind.Name] = 0;
    }

    /// <summary>How many calls of each kind have succeeded, and how much the watch has received.</summary>
    public SortedDictionary<string, int> CountWork() => new(_successes, StringComparer.Ordinal)
    {
        ["watched-changes"] = _watch.CopyPeriods().Sum(period => period.Changes.Count),
    };

    /// <summary>Makes one call of a random kind.</summary>
    public async Task CallAsync(IKeyValueStore store, Random random)
    {
        CallKind kind = _mix[random.Next(_mix.Length)];
        if (await SucceedsAsync(kind.CallAsync(store, random)))
            _successes.AddOrUpdate(kind.Name, 1, (_, count) => count + 1);
    }

    /// <summary>Runs the watch. It must go on until <see cref="FindAnomalyAsync"/> has ended.</summary>
    /// <param name="store">Returns a client that is currently alive.</param>
    public Task WatchAsync(Func<IKeyValueStore> store, CancellationToken stop) => _watch.RunAsync(store, stop);

    /// <summary>Reads everything once more and checks the history. All calls and faults must have ended.</summary>
    /// <returns>The description of an anomaly; null if there is none.</returns>
    public async Task<string?> FindAnomalyAsync(IKeyValueStore store, DeadlineChecker deadlines) =>
        await RequireAsync(() => _expiry.AreAllGoneAsync(store), "some rows never expire")
        ?? await RequireAsync(() => _lists.ReadAllAsync(store), "the lists cannot be read")
        ?? await RequireAsync(() => _transfers.AuditAsync(store), "the accounts of transfers cannot be read")
        ?? await RequireAsync(() => _batches.AuditAsync(store), "the accounts of batches cannot be read")
        ?? await RequireAsync(() => _counters.ReadAllAsync(store), "the counters cannot be read")
        ?? _counters.FindAnomaly()
        ?? _seats.FindAnomaly()
        ?? _lists.FindAnomaly()
        ?? _transfers.FindAnomaly()
        ?? _batches.FindAnomaly()
        ?? VersionChecker.FindAnomaly(_rows.Calls)
        ?? await WaitUntilSolvedAsync(() => Task.FromResult(WatchChecker.FindAnomaly(_watch.CopyPeriods(), _rows.Calls)))
        ?? deadlines.FindAnomaly(_expiry.Written, _rows.Calls, _watch.CopyPeriods().SelectMany(p => p.Changes));

    private Task<string?> RequireAsync(Func<Task<bool>> call, string problem) =>
        WaitUntilSolvedAsync(async () => await SucceedsAsync(call()) ? null : problem);

    /// <summary>Returns null as soon as there is no problem, or the problem that is left when time is up.</summary>
    private async Task<string?> WaitUntilSolvedAsync(Func<Task<string?>> findProblem)
    {
        long start = _time.GetTimestamp();
        for (int round = 1; ; round++)
        {
            bool isLast = _time.GetElapsedTime(start) > Patience;
            string? problem = await findProblem();
            if (problem is null || isLast) return problem;
            await Task.Delay(TimeSpan.FromMilliseconds(50 * round), _time);
        }
    }

    private static async Task<bool> SucceedsAsync(Task<bool> call)
    {
        try
        {
            return await call;
        }
        catch (Exception failure) when (RowRecorder.IsRefusal(failure) || RowRecorder.IsUnknown(failure))
        {
            return false;
        }
    }

    private sealed record CallKind(string Name, int Weight, Func<IKeyValueStore, Random, Task<bool>> CallAsync);
}
