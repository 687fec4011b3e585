using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Orleans.Raft.Chaos;
using Orleans.Raft.Histories;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Linearizability;

namespace Orleans.Raft.Hosts;

/// <summary>
/// The callers of one client process, and the moments at which each was served. Each caller makes one call after the
/// other. A caller of <c>IKvGrain</c> has a grain key of its own, so that a bare client's callers take all gateways.
/// </summary>
/// <param name="keys">One key in each group.</param>
internal sealed class CallerProbes(Caller caller, StoreLink link, History history, string[] keys)
{
    /// <summary>The pipe's clients with even numbers have the default timeout. Each of those also has a watch.</summary>
    public const int Clients = 12;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly List<ConcurrentQueue<long>> _calls = [], _watches = [];
    private readonly Dictionary<int, string[]> _watched = [];

    public bool AreAllServed => _calls.Concat(_watches).All(times => !times.IsEmpty);

    /// <param name="watchedKey">Is written several times a second, with the values 1, 2, 3 and so on.</param>
    public Task RunAsync(string watchedKey, CancellationToken stop)
    {
        List<Task> running = [];
        for (int client = 0; client < Clients; client += 2)
        {
            (int number, IKeyValueStore store) = (client, link.StoreOf(client));
            var probe = new GroupProbe(store, history, ((int)caller * Clients) + client, keys[client / 2 % keys.Length],
                writes: (client / 2 + (int)caller) % 2 == 0);
            running.Add(RepeatAsync(_calls, async () => await probe.CallAsync() is null, stop));
            if (caller != Caller.Store) running.Add(RepeatAsync(_watches, () => HasNewChangesAsync(number, store, watchedKey), stop));
        }
        return Task.WhenAll(running);
    }

    /// <summary>Judges the time between two timestamps.</summary>
    public GatewayReport Report(string fault, long start, long end) => new(fault, caller,
        _calls.Max(times => GapOf(times, start, end)), _watches.Max(times => (TimeSpan?)GapOf(times, start, end)),
        HasResumed: _calls.Concat(_watches).All(times => times.Any(time => time > (start + end) / 2 && time < end)));

    /// <exception cref="ChaosException">A watch has left out an acknowledged write, or delivered one twice or too late.</exception>
    public void CheckWatches(IReadOnlyCollection<int> acknowledged)
    {
        foreach (int[] seen in _watched.Values.Select(values => Array.ConvertAll(values, int.Parse)))
        {
            // A write whose outcome is unknown may be applied after later ones.
            if (!seen.Where(acknowledged.Contains).SequenceEqual(acknowledged.Where(value => value >= seen[0] && value <= seen.Max()))
                || seen.Distinct().Count() < seen.Length)
                throw new ChaosException($"a watch of the {caller} client has delivered {string.Join(' ', seen)}");
        }
    }

    private static TimeSpan GapOf(IEnumerable<long> times, long from, long to)
    {
        long[] moments = [from, .. times.Where(time => time > from && time < to), to];
        return moments.Zip(moments[1..], Stopwatch.GetElapsedTime).Max();
    }

    private static async Task RepeatAsync(List<ConcurrentQueue<long>> all, Func<Task<bool>> isServedAsync, CancellationToken stop)
    {
        var times = new ConcurrentQueue<long>();
        all.Add(times);
        while (!stop.IsCancellationRequested)
        {
            if (await isServedAsync()) times.Enqueue(Stopwatch.GetTimestamp());
            await Task.Delay(Pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<bool> HasNewChangesAsync(int client, IKeyValueStore store, string key)
    {
        try
        {
            ReadOnlyMemory<byte>? all = await store.GetAsync(Encoding.UTF8.GetBytes(key), new(Consistency: Consistency.Stale));
            string[] values = Encoding.UTF8.GetString(all!.Value.Span).Split(' ', StringSplitOptions.RemoveEmptyEntries);
            lock (_watched)
            {
                if (values.Length == (_watched.GetValueOrDefault(client)?.Length ?? 0)) return false;
                _watched[client] = values;
                return true;
            }
        }
        catch (UnavailableException)
        {
            // The watch has not begun, or the trial has ended the client.
            return false;
        }
    }
}
