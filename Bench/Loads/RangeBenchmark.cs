using System.Diagnostics;
using System.Text;
using Orleans.Raft.Embedded;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <param name="SlowestPut">The slowest put of a caller that wrote to the last group meanwhile.</param>
/// <param name="DiskBytes">The size of all three nodes' files afterwards.</param>
internal sealed record RangeStep(string Work, long Rows, TimeSpan Time, TimeSpan SlowestPut, long DiskBytes);

/// <summary>Fills one group, restarts the cluster to empty its caches, and then counts and deletes the rows.</summary>
internal sealed class RangeBenchmark(KvClient store, string directory, CancellationToken cancellation)
{
    private const int ValueBytes = 256;
    private const int Values = 1 << 14;

    private static readonly TimeSpan s_spaceWait = TimeSpan.FromSeconds(10);

    public static async Task<IReadOnlyList<RangeStep>> RunAsync(
        string parentDirectory, int keys, StoreEngine? engine, CancellationToken cancellation)
    {
        using ScratchDirectory directory = ScratchDirectory.Create(parentDirectory, "range");
        var options = new EmbeddedOptions
        {
            DataDirectory = directory.Path,
            Groups = 1,
            Engine = engine,
            Client = new KvClientOptions { Timeout = TimeSpan.FromMinutes(1) },
            Controller = new() { Placement = new() { SplitBytes = long.MaxValue, SplitOperationsPerSecond = double.MaxValue } },
        };
        // Equal values would compress to nothing on the disk.
        byte[] values = new byte[Values * ValueBytes];
        new Random(1).NextBytes(values);
        await using (EmbeddedCluster filled = await EmbeddedCluster.StartAsync(options))
        {
            await EmbeddedLoad.FillAsync(filled.Client, keys, KeyOf,
                number => values.AsMemory(number % Values * ValueBytes, ValueBytes), cancellation);
        }
        await using EmbeddedCluster cluster = await EmbeddedCluster.StartAsync(options);
        await cluster.WaitForLeadersAsync(cancellation);
        return await new RangeBenchmark(cluster.Client, directory.Path, cancellation).MeasureAllAsync(keys);
    }

    private static byte[] KeyOf(int number) => Encoding.ASCII.GetBytes($"key-{number:D12}");

    private async Task<IReadOnlyList<RangeStep>> MeasureAllAsync(int keys)
    {
        KeyRange lower = new(KeyOf(0), KeyOf(keys / 2)), upper = new(KeyOf(keys / 2), KeyOf(keys));
        KeyRange few = new(KeyOf(0), KeyOf(Math.Min(1000, keys / 2)));
        await PutAsync();
        return
        [
            await MeasureAsync("count of the whole group", () => store.CountAsync(KeyRange.All, default, cancellation)),
            await MeasureAsync("count of half", () => store.CountAsync(upper, default, cancellation)),
            await MeasureAsync("scan of half", () => ScanAsync(upper, keysOnly: false)),
            await MeasureAsync("scan of half, keys only", () => ScanAsync(upper, keysOnly: true)),
            await MeasureAsync("delete of a few", () => store.DeleteRangeAsync(few, default, cancellation)),
            await MeasureAsync("delete of half", () => store.DeleteRangeAsync(lower, default, cancellation)),
            await WaitForSpaceAsync(),
            await MeasureAsync("delete of all the rest", () => store.DeleteRangeAsync(KeyRange.All, default, cancellation)),
            await WaitForSpaceAsync(),
        ];
    }

    private async Task<long> ScanAsync(KeyRange range, bool keysOnly) =>
        await store.ScanAsync(range, new ScanOptions { KeysOnly = keysOnly }, cancellation).LongCountAsync(cancellation);

    private Task PutAsync() => store.PutAsync("probe"u8.ToArray(), new byte[1], ColumnFamily.Lock, cancellation);

    private async Task<RangeStep> MeasureAsync(string work, Func<Task<long>> call)
    {
        async Task<(long Rows, TimeSpan Time)> TimeAsync()
        {
            long start = Stopwatch.GetTimestamp();
            return (await call(), Stopwatch.GetElapsedTime(start));
        }

        Task<(long Rows, TimeSpan Time)> running = TimeAsync();
        TimeSpan slowest = default;
        do
        {
            long start = Stopwatch.GetTimestamp();
            await PutAsync();
            slowest = TimeSpan.FromTicks(Math.Max(slowest.Ticks, Stopwatch.GetElapsedTime(start).Ticks));
        }
        while (!running.IsCompleted);
        (long rows, TimeSpan time) = await running;
        return new RangeStep(work, rows, time, slowest, DiskBytes());
    }

    private async Task<RangeStep> WaitForSpaceAsync()
    {
        await Task.Delay(s_spaceWait, cancellation);
        return new RangeStep("a pause", Rows: 0, s_spaceWait, SlowestPut: default, DiskBytes());
    }

    // A file may be deleted after it was listed.
    private long DiskBytes() => Directory.EnumerateFiles(directory, "*", SearchOption.AllDirectories)
        .Select(path => new FileInfo(path)).Sum(file => file.Exists ? file.Length : 0);
}
