using System.Diagnostics;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>Checks that the silos' memory levels off while clients, views and grains come and go.</summary>
internal static class Churn
{
    private const int Samples = 10;

    /// <summary>The store's count is an estimate, and the runtime's pools vary too.</summary>
    private const long NoiseBytes = 4 << 20;

    private static readonly TimeSpan s_roundTime = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The logs and caches grow and shrink within their limit, which would hide a leak. So only the rest of the heap
    /// must level off.
    /// </summary>
    /// <exception cref="BenchException">The memory still grows at the end.</exception>
    public static async Task RunAsync(string data, int silos, TimeSpan duration, CancellationToken token)
    {
        using var cluster = new MemoryCluster(data, silos, backsUp: false);
        await cluster.Silos.StartMissingAsync(token);
        var watch = Stopwatch.StartNew();
        using var rounds = new PeriodicTimer(s_roundTime);
        List<long[]> rests = [];
        for (long clients = 0, grains = 0; rests.Count < Samples; await rounds.WaitForNextTickAsync(token))
        {
            Task<long[]> visits = cluster.AskAllAsync(MemoryOrder.Visit, token);
            await UseClientAsync(cluster, $"clients/{++clients}", token);
            grains += (await visits).Sum();
            if (watch.Elapsed < duration * (rests.Count + 1) / Samples) continue;
            // The store measures itself meanwhile.
            await rounds.WaitForNextTickAsync(token);
            long[] live = await cluster.AskAllAsync(MemoryOrder.Measure, token);
            long[] counted = await cluster.AskAllAsync(MemoryOrder.Count, token);
            rests.Add([.. live.Zip(counted, (all, part) => all - part)]);
            Console.WriteLine($"{watch.Elapsed.TotalSeconds:0} s, {clients:N0} clients, {grains:N0} grains: the store "
                + $"counts {Describe(counted)}, the rest of the live heap is {Describe(rests[^1])}; "
                + $"peak resident {string.Join(" / ", cluster.TakePeaks())} MiB");
        }
        // Sessions outlast their clients by five minutes, so the first half of a run of ten minutes does not count.
        long growth = Enumerable.Range(0, silos).Max(silo =>
            rests[^3..].Min(rest => rest[silo]) - rests[4..7].Min(rest => rest[silo]));
        Console.WriteLine($"From the middle of the run to its end, the rest grew by at most {growth >> 10:N0} KiB.");
        if (growth > NoiseBytes) throw new BenchException("The memory has not levelled off.");
    }

    private static string Describe(long[] bytes) =>
        $"{string.Join(" / ", bytes.Select(each => $"{each / 1048576.0:0.0}"))} MiB";

    /// <summary>The client leaves in the middle of its watches.</summary>
    private static async Task UseClientAsync(MemoryCluster cluster, string key, CancellationToken token)
    {
        await using SiloClient client = await cluster.ConnectAsync(timeout: null, token);
        IKeyValueStore store = client.Silos.Store;
        await client.Grain.GetChanges(KvWatch.Prefix("visitors/"));
        await foreach (Change change in store.WatchAsync(KeyRange.Prefix(key), cancellationToken: token))
        {
            if (change.Kind != ChangeKind.Start) break;
            await store.PutAsync(key, "here", cancellationToken: token);
        }
        await store.DeleteAsync(key, cancellationToken: token);
    }
}
