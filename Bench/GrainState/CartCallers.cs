using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Bench;

/// <summary>Makes a <see cref="CartLoad"/> inside a silo.</summary>
internal sealed class CartCallers(IServiceProvider services)
{
    private const int Silos = CartSilo.Count, Buckets = 4096;

    private readonly IGrainFactory _grains = services.GetRequiredService<IGrainFactory>();
    private readonly HashSet<CartStorage> _divided = [];
    private long _newestKey = int.MaxValue;
    private byte[] _value = [];

    public async Task<CartRun> RunAsync(CartLoad load)
    {
        if (load is { Fills: true, Groups: > 1 } && _divided.Add(load.Storage)) await DivideAsync(load);
        if (load.Puts) Random.Shared.NextBytes(_value = new byte[load.Bytes]);
        if (load.Rate > 0) return await RunAtRateAsync(load);
        var failures = new ConcurrentDictionary<string, int>();
        var clock = Stopwatch.StartNew();
        List<double>[] byCaller = await Task.WhenAll(
            Enumerable.Range(0, load.Callers).Select(caller => Task.Run(() => CallAsync(load, caller, clock, failures))));
        double seconds = clock.Elapsed.TotalSeconds;
        double[] all = [.. byCaller.SelectMany(milliseconds => milliseconds).Order()];
        return new CartRun(all.Length, seconds, all.ElementAtOrDefault(all.Length / 2), all.ElementAtOrDefault((int)(all.Length * 0.99)),
            JitInfo.GetCompiledMethodCount())
        {
            Failures = new(failures),
            P999Milliseconds = all.ElementAtOrDefault((int)(all.Length * 0.999)),
            SlowestMilliseconds = all.LastOrDefault(),
        };
    }

    private async Task<List<double>> CallAsync(CartLoad load, int caller, Stopwatch clock, ConcurrentDictionary<string, int> failures)
    {
        var type = GrainType.Create($"{load.Storage}");
        (int sets, long firstKey) = (SetsOf(load), FirstKeyOf(load));
        List<double> milliseconds = [];
        for (int calls = 0; load.Fills ? calls < Silos * sets : calls == 0 || clock.Elapsed.TotalSeconds < load.Seconds; calls++)
        {
            int set = load.Fills ? calls / Silos : Random.Shared.Next(sets);
            // With one grain each, the callers of local grains would make most of the calls.
            long key = load.Activates ? Interlocked.Increment(ref _newestKey)
                : load.HasOneGrainEach ? firstKey + caller
                : firstKey + (Silos * (caller + (set * load.Callers))) + (load.UsesOneSilo ? 1 : (caller + calls) % Silos);
            long start = Stopwatch.GetTimestamp();
            Task call = WriteAsync(load, type, key);
            await call.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (call.IsCompletedSuccessfully) milliseconds.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            else failures.AddOrUpdate(CallTimes.NameOfFailure(call), 1, (_, count) => count + 1);
        }
        return milliseconds;
    }

    /// <summary>Calls the grains that the callers of the same load share out, at random.</summary>
    private async Task<CartRun> RunAtRateAsync(CartLoad load)
    {
        var type = GrainType.Create($"{load.Storage}");
        int grains = Silos * SetsOf(load) * load.Callers;
        var calls = new FixedRate(
            load.Rate, kinds: 1, _ => WriteAsync(load, type, FirstKeyOf(load) + Random.Shared.Next(grains)));
        CallTimes times = await calls.RunAsync(TimeSpan.FromSeconds(load.Seconds), CancellationToken.None);
        (LatencyHistogram all, Dictionary<string, int> failures) = (times.Latency(), times.Failures());
        return new CartRun((int)all.Count - failures.Values.Sum(), load.Seconds, all.QuantileMilliseconds(0.5),
            all.QuantileMilliseconds(0.99), JitInfo.GetCompiledMethodCount())
        {
            Failures = failures,
            P999Milliseconds = all.QuantileMilliseconds(0.999),
            SlowestMilliseconds = all.QuantileMilliseconds(1),
        };
    }

    private Task WriteAsync(CartLoad load, GrainType type, long key)
    {
        if (load.Puts) return _grains.GetGrain<IKvGrain>(0).Put(Encoding.UTF8.GetBytes($"carts/{key}"), _value);
        var id = GrainId.Create(type, GrainIdKeyExtensions.CreateIntegerKey(key));
        return load.Storage == CartStorage.RaftAtomic
            ? _grains.GetGrain<IAtomicCartGrain>(id).Write(load.Lines, load.Change)
            : _grains.GetGrain<ICartGrain>(id).Write(load.Lines, load.Change);
    }

    /// <summary>How many grains each caller has on each silo.</summary>
    private static int SetsOf(CartLoad load) => Math.Max(1, load.Grains / Silos / load.Callers);

    /// <summary>Each size has its own grains.</summary>
    private static long FirstKeyOf(CartLoad load) => (long)Silos * load.Lines << 32;

    /// <summary>Splits the states of a storage evenly, before its grains are placed.</summary>
    private async Task DivideAsync(CartLoad load)
    {
        // One state shows how the keys begin.
        await RunAsync(load with { Callers = 1, Activates = true, Fills = false, Seconds = 0 });
        string part = $"/{load.Storage}/cart/";
        string row = await services.GetRequiredService<IKeyValueStore>()
            .ScanAsync(KeyRange.Prefix("~orleans/grains/"), new ScanOptions { KeysOnly = true })
            .Select(entry => Encoding.ASCII.GetString(entry.Key.Span)).FirstAsync(key => key.Contains(part, StringComparison.Ordinal));
        string prefix = row[..(row.IndexOf(part, StringComparison.Ordinal) + part.Length)];
        var administration = services.GetRequiredService<IClusterAdministration>();
        // Halves first, so that the splits of one step are in different groups. The outer two part these states from others.
        IEnumerable<IEnumerable<string>> steps = Enumerable.Range(0, (int)Math.Log2(load.Groups)).Select(step =>
            Enumerable.Range(0, 1 << step).Select(half => $"{((2 * half) + 1) * (Buckets >> (step + 1)):x3}"));
        foreach (IEnumerable<string> buckets in steps.Prepend(["000"]).Prepend(["g"]))
        {
            await Parallel.ForEachAsync(buckets, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (bucket, token) =>
                await administration.CompleteAsync(new SplitRequest(Encoding.ASCII.GetBytes(prefix + bucket)), TimeProvider.System, cancellationToken: token));
        }
        // A new group has the leader of its parent until the cluster has spread them.
        while (!AreSpread((await administration.CompleteAsync(new ListGroupsRequest(), TimeProvider.System)).Groups))
            await Task.Delay(TimeSpan.FromSeconds(0.5));

        bool AreSpread(IEnumerable<GroupOverview> groups) => groups
            .Where(group => group.Descriptor.Start.AsSpan().StartsWith(Encoding.ASCII.GetBytes(prefix)))
            .CountBy(group => $"{group.Leader}").Select(led => led.Value).ToArray() is { Length: Silos } counts
            && counts.Max() - counts.Min() <= 1;
    }
}
