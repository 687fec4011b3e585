using System.Collections.Concurrent;
using System.Globalization;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Linearizability;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Histories;

/// <summary>Reads lists and appends to them, in transactions and by single calls. Each method returns whether its
/// call took effect.</summary>
internal sealed class ListWorkload(WorkloadKeys keys, RowRecorder rows)
{
    private const int ListsInUse = 8;

    /// <summary>After this many calls a new list replaces the oldest, so lists stay short.</summary>
    private const int CallsPerList = 25;

    private readonly ConcurrentQueue<ListTransaction> _history = new();
    private int _lastId;

    public string? FindAnomaly() => ListAppendChecker.FindAnomaly(_history);

    /// <summary>Reads two to four lists and appends to some. The lists that it only reads expose write skew.</summary>
    public Task<bool> TransactAsync(IKeyValueStore store, Random random)
    {
        string[] read = Draw(random, random.Next(2, 5));
        return TransactAsync(store, read, [.. read.Where(_ => random.Next(3) > 0)]);
    }

    public Task<bool> AppendAsync(IKeyValueStore store, Random random)
    {
        string key = Draw(random, 1)[0];
        return RecordAsync([key], async (id, _) =>
        {
            await store.AppendAsync(Operation.Bytes(key), Operation.Bytes($"{id} "));
            return true;
        });
    }

    /// <summary>Reads one list by a get or a scan.</summary>
    public Task<bool> ReadAsync(IKeyValueStore store, Random random) => RecordAsync([], async (_, reads) =>
    {
        string key = Draw(random, 1)[0];
        Answer answer = await store.ExecuteAsync(random.Next(2) == 0
            ? Operation.Get(key, key)
            : Operation.Scan(key, key, key + "!", 0, random.Next(2) == 0));
        reads.Add(Parse(key, answer.Rows is [var row] ? row.Value : answer.Value));
        return true;
    });

    /// <summary>Reads every list that was ever used in one transaction. This exposes lost and partial writes.</summary>
    public Task<bool> ReadAllAsync(IKeyValueStore store) =>
        TransactAsync(store, keys.Range("list", 0, _lastId / CallsPerList + ListsInUse), []);

    private Task<bool> TransactAsync(IKeyValueStore store, string[] read, string[] appends) =>
        RecordAsync(appends, async (id, reads) =>
        {
            StoreTransaction transaction = store.Transaction();
            foreach (string key in read)
            {
                string? list = await rows.ReadAsync(transaction, key);
                reads.Add(Parse(key, list));
                if (appends.Contains(key)) transaction.Put(key, $"{list}{id} ");
            }
            return await rows.CommitAsync(transaction);
        });

    private async Task<bool> RecordAsync(string[] appends, Func<int, List<ListRead>, Task<bool>> call)
    {
        int id = Interlocked.Increment(ref _lastId);
        long invoked = rows.Stamp();
        List<ListRead> reads = [];
        OperationOutcome outcome;
        try
        {
            outcome = await call(id, reads) ? OperationOutcome.Answered : OperationOutcome.Refused;
        }
        catch (Exception failure) when (RowRecorder.IsRefusal(failure) || RowRecorder.IsUnknown(failure))
        {
            outcome = RowRecorder.IsRefusal(failure) ? OperationOutcome.Refused : OperationOutcome.Unknown;
        }
        _history.Enqueue(new ListTransaction(id, invoked, rows.Stamp(), outcome, reads, appends));
        return outcome == OperationOutcome.Answered;
    }

    private string[] Draw(Random random, int count)
    {
        string[] inUse = keys.Range("list", Volatile.Read(ref _lastId) / CallsPerList, ListsInUse);
        random.Shuffle(inUse);
        return inUse[..count];
    }

    private static ListRead Parse(string key, string? list) => new(key, Array.ConvertAll(
        (list ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries),
        element => int.Parse(element, CultureInfo.InvariantCulture)));
}
