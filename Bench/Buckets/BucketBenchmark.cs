using System.Diagnostics;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>Takes one store through a change of its shipper, an idle time, a load with a standby, a planned switch and two restores.</summary>
internal sealed class BucketBenchmark(StrictBucket bucket, string directory, int megabytes, CancellationToken token)
{
    private const int RowBytes = 10_000, RowsPerMegabyte = 100;
    private const string First = "first", Standby = "standby";

    public async Task RunAsync(int age, int rate, TimeSpan idle)
    {
        string[] ships = ["--backup-to", bucket.Place, "--backup-continuous", "true"];
        string folder;
        await using (LoneSilo young = await LoneSilo.StartAsync(directory, First, ships, token))
            folder = $"app/{(await UntilAsync(young, BackupRecords.Schedule, record => record.Good is not null)).Store:N}/";
        await AgedLog.ExtendAsync(bucket, folder, age, token);
        bucket.Requests.Clear();
        await using (LoneSilo first = await LoneSilo.StartAsync(directory, First, ships, token))
        {
            await CountStartAsync(first);
            await using LoneSilo standby = await LoneSilo.StartAsync(directory, Standby, ["--follow", bucket.Place], token);
            await UntilAsync(standby, BackupRecords.Standby, record => record.CaughtUp is not null);
            await CountAsync("idle", () => Task.Delay(idle, token));
            await WriteAsync(first, standby, rate: int.MaxValue);
            await BackupRecords.Wish.WriteAsync(first.Store.ForProviders(), new BackupWish(Guid.NewGuid()), token);
            await UntilAsync(first, BackupRecords.Schedule, record => record.Log!.Reach?.LastFull > age);
            await CountAsync("busy", () => WriteAsync(first, standby, rate));

            var watch = Stopwatch.StartNew();
            await new StandbyControl(first.Store.ForProviders(), TimeProvider.System).DemoteAsync(token);
            double demotion = watch.Elapsed.TotalSeconds;
            await new StandbyControl(standby.Store.ForProviders(), TimeProvider.System)
                .PromoteAsync(Guid.NewGuid(), token);
            await standby.Store.GetAsync(new byte[] { 1 }, cancellationToken: token);
            Console.WriteLine($"planned switch: {watch.Elapsed.TotalSeconds:0.0} s until the first read, of which the demotion takes {demotion:0.0} s");
            await RequireRowsAsync(standby);
        }
        await CompareRestoresAsync(folder);
    }

    private async Task CountStartAsync(LoneSilo first)
    {
        DateTimeOffset began = DateTimeOffset.UtcNow;
        await UntilAsync(first, BackupRecords.Schedule, record => record.Good!.Moment > began);
        // A shipper first looks for its folder, and lists the unfinished uploads after its first cut.
        int start = bucket.Requests.TakeWhile(request => !request.Key.EndsWith(OwnFolder.Anchor, StringComparison.Ordinal)).Count();
        int all = bucket.Requests.TakeWhile(request => request.Method != "UPLOADS").Count();
        Console.WriteLine($"a log of {bucket.Objects.Count:N0} files: a silo starts after {start} requests, and has shipped after {all - start} more");
    }

    private async Task CountAsync(string phase, Func<Task> work)
    {
        bucket.Requests.Clear();
        var watch = Stopwatch.StartNew();
        await work();
        double perMonth = TimeSpan.FromDays(30) / watch.Elapsed / 1e6;
        foreach (string cluster in new[] { First, Standby })
        {
            StrictBucket.Request[] own = [.. bucket.Requests.Where(request => request.Signature.Contains($"={cluster}/", StringComparison.Ordinal))];
            IEnumerable<string> counts = own.CountBy(request => request.Method).Select(kind => $"{kind.Value * perMonth:0.0} {kind.Key}");
            Console.WriteLine($"{phase}, {cluster}: {own.Sum(request => request.Bytes) / 1e6:0.000} MB; millions in 30 days: {string.Join(", ", counts)}");
        }
    }

    /// <summary>Writes half of the store, with random keys and values.</summary>
    private async Task WriteAsync(LoneSilo first, LoneSilo standby, int rate)
    {
        DateTimeOffset began = DateTimeOffset.UtcNow;
        List<double> lags = [];
        for (int written = 0; written < megabytes / 2; written++)
        {
            if (began.AddSeconds((double)written / rate) - DateTimeOffset.UtcNow is { Ticks: > 0 } early) await Task.Delay(early, token);
            await Task.WhenAll(Enumerable.Range(0, RowsPerMegabyte).Select(_ =>
            {
                byte[] value = new byte[RowBytes], key = [(byte)Random.Shared.Next('!', '~'), .. Guid.NewGuid().ToByteArray()];
                Random.Shared.NextBytes(value);
                return first.Store.PutAsync(key, value);
            }));
            DateTimeOffset held = (await BackupRecords.Standby.ReadAsync(standby.Store, token)).Record!.Moment!.Value;
            lags.Add((DateTimeOffset.UtcNow - (held > began ? held : began)).TotalSeconds);
        }
        Console.WriteLine($"{lags.Count / (DateTimeOffset.UtcNow - began).TotalSeconds:0.0} MB/s of writes: the standby's moment is "
            + $"{lags.Order().ElementAt(lags.Count / 2):0.0} s old in the median, {lags.Max():0.0} s at most, and {lags[^1]:0.0} s at the end");
    }

    private async Task CompareRestoresAsync(string folder)
    {
        foreach ((string key, byte[] content) in bucket.Objects)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(directory, key))!);
            await File.WriteAllBytesAsync(Path.Combine(directory, key), content, token);
        }
        foreach ((string name, string source) in new[] { ("bucket", $"s3://bucket/{folder}?endpoint={bucket.Endpoint}"), ("folder", Path.Combine(directory, folder)) })
        {
            bucket.Requests.Clear();
            await using LoneSilo restored = await LoneSilo.StartAsync(directory, name, ["--restore-from", source], token);
            await RequireRowsAsync(restored);
            Console.WriteLine($"restore of {megabytes} MB from the {name}: {restored.StartTook.TotalSeconds:0.0} s with the start, {bucket.Requests.Count} requests");
        }
    }

    private async Task RequireRowsAsync(LoneSilo silo)
    {
        int rows = await silo.Store.ScanAsync(default, "~"u8.ToArray(), new ScanOptions(ColumnFamily.Default) { KeysOnly = true }, token).CountAsync(token);
        if (rows != megabytes / 2 * 2 * RowsPerMegabyte) throw new BenchException($"The cluster has {rows} rows, which is wrong.");
    }

    private async Task<T> UntilAsync<T>(LoneSilo silo, RecordRow<T> row, Func<T, bool> holds) where T : class
    {
        T? record = null;
        for (var watch = Stopwatch.StartNew(); watch.Elapsed.TotalMinutes < 3; await Task.Delay(100, token))
            if ((record = (await row.ReadAsync(silo.Store, token)).Record) is not null && holds(record)) return record;
        throw new BenchException($"The cluster does not advance: {record}");
    }
}
