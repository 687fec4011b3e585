using System.Diagnostics;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>Measures how many seconds of writes a loss of all disks would cost the large store with a continuous backup.</summary>
internal static class ContinuousBackups
{
    private static readonly TimeSpan s_samplePeriod = TimeSpan.FromMilliseconds(100);

    public static async Task RunAsync(ScalePlan plan, CancellationToken token)
    {
        using var place = ScratchDirectory.Create(plan.Directory, "continuous");
        await using ScaleCluster cluster = await ScaleCluster.StartAsync(plan, Path.Combine(plan.Directory, $"scale-{plan.Keys}"),
            ["--backup-to", place.Path, "--backup-continuous", "true"], token);
        var watch = Stopwatch.StartNew();
        while (FullBackups() == 0 || await ReadAsync() is not { Log.AwaitsFull: false }) await Task.Delay(s_samplePeriod, token);
        Console.WriteLine($"continuous: the first full backup is there after {watch.Elapsed.TotalSeconds:0} s");
        var rows = new ScaleRows(cluster.Store, plan.Keys, plan.ValueBytes);
        await rows.RunAsync(plan.Clients, plan.WarmUp, putShare: 1, token);

        watch.Restart();
        await MeasureAsync("shipping alone", () => watch.Elapsed >= plan.Duration);
        int before = FullBackups();
        await BackupRecords.Wish.WriteAsync(cluster.Store.ForProviders(), new BackupWish(Guid.NewGuid()), token);
        await MeasureAsync("during a full backup", () => FullBackups() > before);

        int FullBackups() => Directory.EnumerateFiles(place.Path, $"*{LogFile.Extension}", SearchOption.AllDirectories)
            .Count(file => Path.GetFileName(Path.GetDirectoryName(file)) == "full");

        async Task<ScheduleRecord?> ReadAsync() => (await BackupRecords.Schedule.ReadAsync(cluster.Store, token)).Record;

        // The record is written after its segment, so the figures are upper bounds.
        async Task<double[]> SampleAsync(Func<bool> ends)
        {
            List<double> seconds = [];
            for (; seconds is [] || !ends(); await Task.Delay(s_samplePeriod, token))
            {
                DateTimeOffset shipped = (await ReadAsync())!.Good!.Moment;
                seconds.Add((DateTimeOffset.UtcNow - shipped).TotalSeconds);
            }
            return [.. seconds.Order()];
        }

        async Task MeasureAsync(string phase, Func<bool> ends)
        {
            Task<double[]> sampling = SampleAsync(ends);
            List<Measurement> load = [];
            while (!sampling.IsCompleted) load.Add(await rows.RunAsync(plan.Clients, TimeSpan.FromSeconds(1), putShare: 1, token));
            double[] atRisk = await sampling;
            Console.WriteLine($"{phase}: {load.Count} s, {load.Average(second => second.PerSecond):N0} puts/s, {LargeStore.Errors(load)}; "
                + $"at risk: median {atRisk[atRisk.Length / 2]:0.0} s, most {atRisk[^1]:0.0} s");
        }
    }
}
