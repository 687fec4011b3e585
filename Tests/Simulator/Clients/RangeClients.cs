using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Two callers of range deletes. One has a column family to itself, so its ranges cover whole groups. The other has the
/// keys around the start of a group, and a watcher keeps a copy of them.
/// </summary>
internal sealed class RangeClients(StoreCluster cluster, Workload workload, Action<string> violation)
{
    // The other callers' keys make groups split between these.
    private static readonly string[] s_endings = ["a", "ka", "kb", "kd", "own-1", "own-4", "own-7", "z"];

    private Dictionary<string, string> _copy = [];
    private RangeCaller[] _callers = [];
    private Running<bool>? _watch;

    public int Deletes => _callers.Sum(caller => caller.Deletes);

    public int Counts => _callers.Sum(caller => caller.Counts);

    /// <param name="hasHistories">Whether the reserved keys of the second column family are in use.</param>
    public IReadOnlyList<Running<bool>> Start(TimeSpan end, bool hasHistories, Random random)
    {
        string[] prefixes = [.. workload.Prefixes.Select(prefix => Operation.Text(prefix))];
        int at = random.Next(Math.Max(1, prefixes.Length - 1));
        string below = prefixes[at] + "~", above = at + 1 < prefixes.Length ? prefixes[at + 1] + "0" : below + "~";
        string[] around = [.. new[] { below, above }.SelectMany(start => "abcdefghijkl".Select(last => start + last))];
        string[] spread = [.. prefixes.SelectMany(prefix => s_endings.Select(ending => prefix + ending))];

        // A write without an answer blurs the model for good, so most clients wait long.
        KvClient[] clients = [.. new[] { 30, random.Next(3) == 0 ? 1.5 : 30 }.Select(seconds => cluster.CreateClient(
            new KvClientOptions { Timeout = TimeSpan.FromSeconds(seconds), MostListedRows = random.Next(8) }))];
        _callers =
        [
            new RangeCaller(ColumnFamily.Default, around, (below, above + "z"), clients, random, violation),
            hasHistories
                ? new RangeCaller(ColumnFamily.Write, Array.FindAll(spread, key => key[0] < '~'), ("", "~"), clients, random, violation)
                : new RangeCaller(ColumnFamily.Write, spread, ("", ""), clients, random, violation),
        ];
        _watch = cluster.Begin(() => WatchAsync(clients[0], _callers[0].Bounds));
        return [.. _callers.Select(caller => cluster.Begin(async () =>
        {
            while (cluster.Time.Now < end)
            {
                await caller.CallAsync();
                await Task.Delay(TimeSpan.FromMilliseconds(random.Next(60)), cluster.Time);
            }
        }))];
    }

    /// <summary>Reads all keys once more, and waits until the watcher's copy is the same.</summary>
    public async Task CheckEndAsync()
    {
        if (_watch is null) return;
        await _callers[1].ReadAllAsync();
        for (int attempt = 0; attempt < 20; attempt++)
        {
            Dictionary<string, string> rows = await _callers[0].ReadAllAsync();
            if (rows.Count == _copy.Count && !rows.Except(_copy).Any() && !_watch.HasEnded) return;
            await Task.Delay(TimeSpan.FromSeconds(1), cluster.Time);
        }
        violation($"a watcher of deleted ranges has a wrong copy: {string.Join(' ', _copy.Keys)} {_watch.Failure}");
    }

    private async Task WatchAsync(KvClient client, KeyRange range)
    {
        while (true)
        {
            try
            {
                await foreach (Change change in client.WatchAsync(range))
                {
                    string key = Operation.Text(change.Key.Span);
                    if (change.Kind == ChangeKind.Put) _copy[key] = Operation.Text(change.Value.Span);
                    else if (change.Kind == ChangeKind.Delete) _copy.Remove(key);
                    else _copy = await ReadAsync(client, range);
                }
            }
            catch (KeyValueException refused) when (refused is UnavailableException or UpgradeNeededException)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100), cluster.Time);
            }
        }
    }

    private static async Task<Dictionary<string, string>> ReadAsync(KvClient client, KeyRange range)
    {
        Dictionary<string, string> rows = [];
        await foreach (KeyValueEntry row in client.ScanAsync(range))
            rows.Add(Operation.Text(row.Key.Span), Operation.Text(row.Value.Span));
        return rows;
    }
}
