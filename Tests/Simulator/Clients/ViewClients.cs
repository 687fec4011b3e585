using System.Globalization;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Writers that number the changes of their keys, and live views of those keys. No view may show a key in an earlier
/// state than it has shown before, or than was acknowledged before the view was opened or asked to catch up.
/// </summary>
internal sealed class ViewClients(StoreCluster cluster, Workload workload, FaultPoints faults, Action<string> violation)
{
    private const int Writers = 3;

    private readonly SortedDictionary<string, KeyHistory> _keys = new(StringComparer.Ordinal);
    private readonly List<CheckedView> _lasting = [];
    private KeyRange _range;

    public int Loads { get; private set; }

    public int Barriers { get; private set; }

    public int Changes { get; private set; }

    public IReadOnlyList<Running<bool>> Start(TimeSpan end, Random random)
    {
        string[] prefixes = [.. workload.Prefixes.Take(2).Select(prefix => Operation.Text(prefix))];
        _range = KeyRange.Between(prefixes[0] + "view", prefixes[^1] + "w");
        // A write without an answer ends its writer, so the writers wait long.
        KvClient writer = cluster.CreateClient(new KvClientOptions { Timeout = TimeSpan.FromSeconds(30) });
        KvClient reader = cluster.CreateClient();
        List<Func<Task>> loops = [];
        for (int i = 0; i < Writers; i++)
        {
            string[] own = [.. prefixes.Select(prefix => $"{prefix}view-{i}")];
            foreach (string key in own) _keys[key] = new KeyHistory();
            loops.Add(() => WriteAsync(writer, own, end, random));
        }
        foreach (IKeyValueStore store in (IKeyValueStore[])[reader, new ForwardingStore(reader)])
        {
            CheckedView lasting = Open(store);
            _lasting.Add(lasting);
            _ = cluster.Begin(() => FollowAsync(lasting));
            loops.Add(() => RepeatAsync(() => CatchUpAsync(lasting), end, random));
        }
        loops.Add(() => RepeatAsync(() => ReopenAsync(random.Next(4) == 0 ? new ForwardingStore(reader) : reader), end,
            random));
        return [.. loops.Select(cluster.Begin)];
    }

    /// <summary>The views that have lived through all faults must be current again.</summary>
    public async Task CheckEndAsync()
    {
        foreach (CheckedView lasting in _lasting)
        {
            for (int attempt = 0; !await CatchUpAsync(lasting) && attempt < 10; attempt++)
                await Task.Delay(TimeSpan.FromSeconds(1), cluster.Time);
            if (lasting.View.StaleSince is not null) violation($"a view stays stale: {lasting.View.Failure}");
            await lasting.View.DisposeAsync();
        }
    }

    private CheckedView Open(IKeyValueStore store) => new(new StoreView<string>(
        new ViewSource(store, _range, StoreViewExtensions.DefaultMaxBytes, logger: null)
        {
            Time = cluster.Time,
            Scheduler = cluster.Scheduler,
            Faults = faults,
        }, row => row.Text), _keys.Keys.ToDictionary(key => key, _ => 0));

    private async Task RepeatAsync(Func<Task> step, TimeSpan end, Random random)
    {
        while (cluster.Time.Now < end)
        {
            await step();
            await Task.Delay(TimeSpan.FromMilliseconds(random.Next(300)), cluster.Time);
        }
    }

    private async Task WriteAsync(KvClient client, string[] own, TimeSpan end, Random random)
    {
        while (cluster.Time.Now < end)
        {
            string[] keys = random.Next(3) == 0 ? own : [own[random.Next(own.Length)]];
            WriteOperation[] writes = [.. keys.Select(key =>
                new WriteOperation(Operation.Bytes(key), _keys[key].Begin(isDelete: random.Next(4) == 0)))];
            try
            {
                await client.BatchAsync(writes);
            }
            catch (KeyValueException failure)
                when (failure is UnavailableException or OutcomeUnknownException or ConflictException)
            {
                // The write may still be applied at any time, so no later one could be numbered.
                return;
            }
            foreach (string key in keys) _keys[key].Acknowledge();
            await Task.Delay(TimeSpan.FromMilliseconds(random.Next(120)), cluster.Time);
        }
    }

    private async Task ReopenAsync(IKeyValueStore store)
    {
        CheckedView opened = Open(store);
        await using StoreView<string> view = opened.View;
        if (!await RequireAcknowledgedAsync(opened, view.LoadAsync)) return;
        Loads++;
        await CatchUpAsync(opened);
    }

    private async Task<bool> CatchUpAsync(CheckedView view)
    {
        bool hasPassed = await RequireAcknowledgedAsync(view, () => view.View.CatchUpAsync());
        if (hasPassed) Barriers++;
        return hasPassed;
    }

    private async Task<bool> RequireAcknowledgedAsync(CheckedView view, Func<Task> wait)
    {
        (string Key, int Number)[] before = [.. _keys.Select(key => (key.Key, key.Value.Acknowledged))];
        try
        {
            await wait();
        }
        catch (KeyValueException refused) when (refused is UnavailableException or UpgradeNeededException)
        {
            return false;
        }
        foreach ((string key, int number) in before) view.Lowest[key] = Math.Max(view.Lowest[key], number);
        Check(view, "lacks an acknowledged write");
        return true;
    }

    private async Task FollowAsync(CheckedView view)
    {
        for (ViewSnapshot<string>? seen = null; ; Changes++)
        {
            seen = await view.View.WaitForChangeAsync(seen);
            Check(view, "has gone back");
        }
    }

    private void Check(CheckedView view, string problem)
    {
        ViewSnapshot<string> rows = view.View.Current;
        foreach ((string key, KeyHistory history) in _keys)
        {
            int lowest = view.Lowest[key];
            int shown = rows.TryGetValue(key, out string? text)
                ? int.Parse(text, CultureInfo.InvariantCulture)
                : history.FindDelete(lowest);
            if (shown < lowest) violation($"a view {problem}: {key} is {text ?? "missing"} after its change {lowest}");
            else view.Lowest[key] = shown;
        }
    }

    /// <param name="Lowest">For each key, the earliest change whose result the view may still show.</param>
    private sealed record CheckedView(StoreView<string> View, Dictionary<string, int> Lowest);

    /// <summary>The changes of a key. A put's value is its number, and change 0 stands for the missing key.</summary>
    private sealed class KeyHistory
    {
        private readonly List<bool> _isDelete = [true];

        public int Acknowledged { get; private set; }

        public byte[]? Begin(bool isDelete)
        {
            _isDelete.Add(isDelete);
            return isDelete ? null : Operation.Bytes($"{_isDelete.Count - 1}");
        }

        public void Acknowledge() => Acknowledged = _isDelete.Count - 1;

        /// <returns>-1 if no delete has begun since.</returns>
        public int FindDelete(int first) => _isDelete.IndexOf(true, first);
    }
}
