using Orleans.Raft.KeyValue;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Simulator;

/// <summary>Fills, deletes, counts and scans ranges that nobody else writes, and checks every answer.</summary>
/// <param name="keys">Sorted. No other key of the family lies within <paramref name="bounds"/>.</param>
/// <param name="clients">Take turns at random, so that a delete can overtake the last step of a transaction.</param>
internal sealed class RangeCaller(ColumnFamily family, string[] keys, (string Start, string End) bounds,
    KvClient[] clients, Random random, Action<string> violation)
{
    private readonly RangeModel _model = new(keys);
    private int _lastValue;

    /// <summary>How many range deletes removed rows.</summary>
    public int Deletes { get; private set; }

    public int Counts { get; private set; }

    public KeyRange Bounds => RangeOf(bounds);

    private KvClient AnyClient => clients[random.Next(clients.Length)];

    /// <summary>Makes a call, or a write and then at once a delete.</summary>
    public async Task CallAsync()
    {
        int choice = random.Next(10);
        try
        {
            if (choice < 6) await FillAsync();
            if (choice is >= 4 and < 7) await DeleteAsync(AnyRange());
            if (choice is 7 or 8) await CountAsync(AnyRange());
            if (choice == 9) await ScanAsync(AnyRange(), keysOnly: random.Next(2) == 0);
        }
        catch (KeyValueException refused) when (refused is UnavailableException or UpgradeNeededException)
        {
            // These promise that nothing was changed, so the model stays as it is.
        }
    }

    /// <summary>Checks all keys, and returns their rows.</summary>
    public Task<Dictionary<string, string>> ReadAllAsync() => ScanAsync(bounds, keysOnly: false);

    private static KeyRange RangeOf((string Start, string End) range) =>
        new(Operation.Bytes(range.Start), Operation.Bytes(range.End));

    private string[] KeysIn((string Start, string End) range) =>
        Array.FindAll(keys, key => RangeOf(range).Contains(Operation.Bytes(key)));

    private (string Start, string End) AnyRange()
    {
        int first = random.Next(keys.Length), end = random.Next(first, keys.Length);
        return (random.Next(4) == 0 ? bounds.Start : keys[first], random.Next(4) == 0 ? bounds.End : keys[end]);
    }

    private async Task FillAsync()
    {
        string[] written = [.. random.GetItems(keys, random.Next(1, keys.Length)).Distinct()];
        string value = $"{++_lastValue}".PadRight(random.Next(60), '.');
        TimeSpan? life = random.Next(10) == 0 ? TimeSpan.FromMilliseconds(random.Next(1, 1500)) : null;
        WriteOperation[] writes = [.. written.Select(key =>
            new WriteOperation(Operation.Bytes(key), Operation.Bytes(value), family) { TimeToLive = life })];
        _model.NoteWrite(written, life is null ? [value] : [value, null], await IsAnsweredAsync(AnyClient.BatchAsync(writes)));
    }

    private async Task DeleteAsync((string Start, string End) range)
    {
        Task<long> delete = AnyClient.DeleteRangeAsync(RangeOf(range), family);
        bool isAnswered = await IsAnsweredAsync(delete);
        if (isAnswered) Report($"a range delete of {range} removed", _model.CheckCount(KeysIn(range), await delete));
        if (isAnswered && await delete > 0) Deletes++;
        _model.NoteWrite(KeysIn(range), [null], isAnswered);
    }

    private async Task CountAsync((string Start, string End) range)
    {
        long count = await AnyClient.CountAsync(RangeOf(range), new ReadOptions(family));
        Report($"a count of {range} found", _model.CheckCount(KeysIn(range), count));
        Counts++;
    }

    private async Task<Dictionary<string, string>> ScanAsync((string Start, string End) range, bool keysOnly)
    {
        Dictionary<string, string> rows = [];
        var options = new ScanOptions(family, Reverse: random.Next(2) == 0) { KeysOnly = keysOnly };
        await foreach (KeyValueEntry row in AnyClient.ScanAsync(RangeOf(range), options))
            rows.Add(Operation.Text(row.Key.Span), Operation.Text(row.Value.Span));
        Report($"a scan of {range} found",
            keysOnly ? _model.CheckCount(KeysIn(range), rows.Count) : _model.CheckRows(KeysIn(range), rows));
        return rows;
    }

    /// <summary>Only a failed call of the store may make an outcome unknown; anything else is a bug in the client.</summary>
    private static async Task<bool> IsAnsweredAsync(Task write)
    {
        try
        {
            await write;
            return true;
        }
        catch (OutcomeUnknownException unknown) when (unknown.InnerException is null or KeyValueException)
        {
            return false;
        }
    }

    private void Report(string call, string? problem)
    {
        if (problem is not null) violation($"in the family {family}, {call} {problem}");
    }
}
