using System.Text;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>The store and the clients of a <see cref="ProgressRun"/>.</summary>
/// <param name="RoundTripMilliseconds">Between a client and the store, on average.</param>
/// <param name="FlushMilliseconds">How long a disk's flush takes, on average.</param>
internal sealed record ProgressOptions(int Seed, int Clients, int RoundTripMilliseconds, int FlushMilliseconds);

/// <summary>The outcome of a sale of tickets.</summary>
/// <param name="Runs">How often the buyers' callbacks have run.</param>
internal sealed record Sale(int Sold, int Failed, int Runs, double Seconds);

/// <summary>Counts what a crowd at one key achieves in a healthy store whose disks or links are slow.</summary>
internal sealed class ProgressRun
{
    private readonly StoreCluster _cluster;
    private readonly KvClient[] _clients;

    // It lies in the second group, so a transaction that also has a key of the first group must lock it.
    private readonly string _shared;

    public ProgressRun(ProgressOptions options)
    {
        var random = new Random(options.Seed);
        _cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Seed = (ulong)options.Seed,
            Groups = 2,
            RandomOrder = true,
            SparesTicks = true,
            Engine = StoreClusterOptions.InMemory,
            Controller = new ControllerOptions(),
        });
        _cluster.Network.Faults =
            new NetworkFaults { Delay = (TimeSpan.FromMilliseconds(0.3), TimeSpan.FromMilliseconds(1)) };
        foreach (SimulatedDisk disk in _cluster.Disks.Values)
        {
            disk.Latency = operation => operation.Kind == DiskOperationKind.Flush
                ? new(_cluster.Time.AfterAsync(About(options.FlushMilliseconds)))
                : ValueTask.CompletedTask;
        }
        _clients = [.. Enumerable.Range(0, options.Clients).Select(_ => _cluster.CreateWrappedClient(inner =>
            new DistantConnection(inner, _cluster.Time, About(options.RoundTripMilliseconds) / 2,
                About(options.RoundTripMilliseconds) / 2) { IsRemote = true }))];
        _shared = $"{Encoding.UTF8.GetString(_cluster.Nodes.Values.First().Ranges.Groups[1].Start)}/shared";
        // A new cluster serves transactions once it has settled its formats.
        _cluster.Run(() => _clients[0].IncrementAsync(_shared, 0));

        TimeSpan About(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds * (0.9 + (random.NextDouble() / 5)));
    }

    /// <summary>All buyers begin at once, and each takes a ticket by a callback if one is left.</summary>
    public Sale SellTickets(int buyers, int tickets)
    {
        _cluster.Run(() => _clients[0].PutAsync(_shared, $"{tickets}"));
        (int runs, TimeSpan began) = (0, _cluster.Time.Now);
        Running<bool>[] calls = [.. Enumerable.Range(0, buyers).Select(buyer => _cluster.Begin(() =>
            _clients[buyer % _clients.Length].TransactAsync(async t =>
            {
                runs++;
                int left = int.Parse((await t.ReadAsync(_shared))!.Text, null);
                if (left > 0) t.Put(_shared, $"{left - 1}").Put($"!tickets/{buyer}", "sold");
            })))];
        _cluster.RunUntil(
            () => Array.TrueForAll(calls, call => call.HasEnded), TimeSpan.FromMinutes(1), "all have ended");
        double seconds = (_cluster.Time.Now - began).TotalSeconds;
        int sold = (int)_cluster.Run(() => _clients[0].CountAsync(KeyRange.Prefix("!tickets/")));
        return new Sale(sold, calls.Count(call => call.Failure is not null), runs, seconds);
    }

    /// <summary>
    /// Callers keep committing transactions that lock one key. The line forms for longer than their timeout.
    /// </summary>
    /// <returns>The commits in the given time after that.</returns>
    public int CountCommits(int callers, TimeSpan measured)
    {
        TimeSpan timeout = _clients[0].Options.Timeout, from = _cluster.Time.Now + (1.5 * timeout);
        int commits = 0;
        Running<bool>[] calls = [.. Enumerable.Range(0, callers).Select(caller => _cluster.Begin(async () =>
        {
            await Task.Delay(timeout * caller / callers, _cluster.Time);
            for (KvClient client = _clients[caller % _clients.Length]; ;)
            {
                try
                {
                    await client.Transaction().Increment($"!{caller}").Increment(_shared).CommitAsync();
                    if (_cluster.Time.Now >= from) commits++;
                }
                catch (UnavailableException)
                {
                    // The line is longer than the timeout, so some callers cannot get their turn.
                }
            }
        }))];
        _cluster.RunFor(from + measured - _cluster.Time.Now);
        return Array.Find(calls, call => call.HasEnded) is { Failure: { } failure }
            ? throw new InvalidOperationException("A call has ended with more than a refusal.", failure)
            : commits;
    }
}
