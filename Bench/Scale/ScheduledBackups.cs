using System.Diagnostics;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>Measures the large store's scheduled backups, and the restore of a new cluster from them.</summary>
internal static class ScheduledBackups
{
    private const int Callers = 16;
    private const int ChangedRows = 10_000;

    public static async Task BackUpAsync(ScalePlan plan, CancellationToken cancellationToken)
    {
        if (Directory.Exists(PlaceOf(plan))) Directory.Delete(PlaceOf(plan), recursive: true);
        // A store that has taken a backup does not create the folder again.
        Directory.CreateDirectory(PlaceOf(plan));
        await using ScaleCluster cluster =
            await ScaleCluster.StartAsync(plan, Path.Combine(plan.Directory, $"scale-{plan.Keys}"),
            ["--backup-to", PlaceOf(plan), "--backup-every", "15s"], cancellationToken);
        // A leader that the controller moves would count as an election.
        await cluster.Administration.AdministerAsync(new SwitchBalanceRequest(On: false), cancellationToken);
        var rows = new ScaleRows(cluster.Store, plan.Keys, plan.ValueBytes);
        ScaleMeter meter = await ScaleMeter.StartAsync(cluster, cancellationToken);
        Task<GoodBackup> full = NextAsync(cluster, since: null, cancellationToken);
        List<Measurement> during = [], without = [];
        while (!full.IsCompleted) during.Add(await PutAsync());
        Console.WriteLine($"full backup: {Describe(await full)}; {await meter.DescribeAsync(cancellationToken)}");

        // The next backup is due at once. The ones after it leave some seconds between them.
        await NextAsync(cluster, DateTimeOffset.UtcNow, cancellationToken);
        for (int second = 0; second < 8; second++) without.Add(await PutAsync());
        Console.WriteLine(
            $"p99 of {Callers} callers' puts, median of the seconds: {LargeStore.P99(during):0.0} ms during the full "
            + $"backup, {LargeStore.P99(without):0.0} ms after it; {LargeStore.Errors([.. during, .. without])}");

        await NextAsync(cluster, DateTimeOffset.UtcNow, cancellationToken);
        await Parallel.ForAsync(0, ChangedRows, new ParallelOptions { MaxDegreeOfParallelism = plan.Clients },
            (_, _) => new ValueTask(rows.UseAsync(putShare: 1)));
        Console.WriteLine(
            $"backup of changes: {Describe(await NextAsync(cluster, DateTimeOffset.UtcNow, cancellationToken))}");
        await cluster.Administration.AdministerAsync(new SwitchBalanceRequest(On: true), cancellationToken);

        Task<Measurement> PutAsync() => rows.RunAsync(Callers, TimeSpan.FromSeconds(1), putShare: 1, cancellationToken);
    }

    public static async Task RestoreAsync(ScalePlan plan, CancellationToken cancellationToken)
    {
        using var scratch = ScratchDirectory.Create(plan.Directory, "restored");
        var watch = Stopwatch.StartNew();
        await using ScaleCluster cluster =
            await ScaleCluster.StartAsync(plan, scratch.Path, ["--restore-from", PlaceOf(plan)], cancellationToken);
        Console.WriteLine($"restore: ready after {watch.Elapsed.TotalSeconds:0} s; peak resident "
            + $"{string.Join(" / ", cluster.ProcessIds.Select(id => $"{ProcessUse.Of(id).PeakBytes >> 20:N0}"))} MiB");
        Measurement gets = await new ScaleRows(cluster.Store, plan.Keys, plan.ValueBytes)
            .RunAsync(Callers, TimeSpan.FromSeconds(5), putShare: 0, cancellationToken);
        Console.WriteLine($"random gets afterwards: {gets.PerSecond:N0}/s, {LargeStore.Errors([gets])}");
    }

    private static string PlaceOf(ScalePlan plan) => Path.Combine(plan.Directory, $"backups-{plan.Keys}");

    private static string Describe(GoodBackup backup) =>
        $"{backup.Rows:N0} rows, {backup.Bytes / 1e6:N1} MB, written and verified in {backup.Took.TotalSeconds:0.0} s";

    /// <param name="since">Null for any backup other than the present one.</param>
    private static async Task<GoodBackup> NextAsync(
        ScaleCluster cluster, DateTimeOffset? since, CancellationToken token)
    {
        ScheduleRecord? earlier = (await BackupRecords.Schedule.ReadAsync(cluster.Store, token)).Record;
        since ??= earlier?.Good?.Moment;
        while (true)
        {
            ScheduleRecord? record = (await BackupRecords.Schedule.ReadAsync(cluster.Store, token)).Record;
            if (record?.Good is { } good && !(good.Moment <= since)) return good;
            if (record?.Failure is { } failure && record.Attempted != earlier?.Attempted)
                throw new BenchException(failure.Message);
            await Task.Delay(200, token);
        }
    }
}
