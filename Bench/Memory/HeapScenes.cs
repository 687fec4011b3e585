using System.Diagnostics;
using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>Work of the store that needs much memory.</summary>
internal enum HeapScene
{
    Backup,
    CatchUp,
    Split,
}

/// <summary>Lets the application take half of every silo's heap while the store is busy.</summary>
internal sealed class HeapScenes(MemoryCluster cluster, MeasuredStore silos, ScaleRows rows, CancellationToken token)
{
    private const int ValueBytes = 4000;
    private const int Callers = 64;
    private const int Victim = ApplicationProcesses.Count - 1;

    /// <summary>The leaders cannot keep so many puts in their logs, so a follower that missed them needs snapshots.
    /// </summary>
    private const int MissedPuts = 30_000;

    /// <summary>The application keeps its memory for so long after the work, to meet copies and checkpoints.</summary>
    private static readonly TimeSpan s_afterwards = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_importTimeout = TimeSpan.FromMinutes(1);

    /// <exception cref="BenchException">A call has failed.</exception>
    public static async Task RunAsync(string data, HeapScene[] scenes, int keys, CancellationToken token)
    {
        using var cluster = new MemoryCluster(data, ApplicationProcesses.Count, backsUp: true);
        await cluster.Silos.StartMissingAsync(token);
        await using SiloClient client = await cluster.ConnectAsync(timeout: null, token);
        await using SiloClient importer = await cluster.ConnectAsync(s_importTimeout, token);
        var imported = new ScaleRows(importer.Silos.Store, keys, ValueBytes);
        await imported.FillAsync(token);
        var stage = new HeapScenes(cluster, client.Silos, new ScaleRows(client.Silos.Store, keys, ValueBytes), token);
        long errors = 0;
        foreach (HeapScene scene in scenes)
        {
            if (scene == HeapScene.CatchUp) await stage.LeaveBehindAsync(imported);
            errors += await stage.MeasureAsync(scene);
        }
        if (errors > 0) throw new BenchException($"{errors} calls have failed.");
    }

    private async Task LeaveBehindAsync(ScaleRows imported)
    {
        await cluster.Silos.EndAsync(Victim, kills: true);
        await Parallel.ForAsync(0, MissedPuts, new ParallelOptions { MaxDegreeOfParallelism = 4 * Callers },
            (_, _) => new ValueTask(imported.UseAsync(putShare: 1)));
    }

    /// <returns>How many calls have failed.</returns>
    private async Task<long> MeasureAsync(HeapScene scene)
    {
        cluster.TakePeaks();
        Task<string> work = WorkAsync(scene);
        List<Measurement> load = await rows.RunDuringAsync(work, Callers, token);
        Console.WriteLine($"{scene}: {await work}; {Callers} callers: {load.Average(second => second.PerSecond):N0}/s, "
            + $"slowest {load.Max(second => second.SlowestMilliseconds):N0} ms, {LargeStore.Errors(load)}; "
            + $"peak resident {string.Join(" / ", cluster.TakePeaks())} MiB");
        return load.Sum(second => second.Errors);
    }

    private async Task<string> WorkAsync(HeapScene scene)
    {
        Func<Task<bool>> hasEnded = await (scene switch
        {
            HeapScene.Backup => BeginBackupAsync(),
            HeapScene.CatchUp => BeginCatchUpAsync(),
            _ => BeginSplitAsync(),
        });
        if (await hasEnded())
            throw new BenchException($"{scene} has ended before the heap was taken. Use more --keys.");
        var watch = Stopwatch.StartNew();
        long[] taken = await cluster.AskAllAsync(MemoryOrder.TakeHalf, token);
        await Wait.UntilAsync($"{scene} has ended", hasEnded);
        double seconds = watch.Elapsed.TotalSeconds;
        await Task.Delay(s_afterwards, token);
        ClusterStatus status = await silos.Administration.GetStatusAsync(token);
        await cluster.AskAllAsync(MemoryOrder.Free, token);
        // The next scene must find the store with its full limit.
        await cluster.AskAllAsync(MemoryOrder.Measure, token);
        return $"ends {seconds:0} s after the application began to take {taken[0] >> 20} MiB; "
            + "the store's limit is then "
            + $"{string.Join(" / ", status.Nodes.Select(node => node.Health?.MemoryLimitBytes >> 20))} MiB";
    }

    private async Task<Func<Task<bool>>> BeginBackupAsync()
    {
        await Wait.UntilAsync("the empty store has a backup", async () => await ReadAsync() is { Good: not null });
        ScheduleRecord before = (await ReadAsync())!;
        long bytes = cluster.BackupBytes;
        await BackupRecords.Wish.WriteAsync(silos.Store.ForProviders(), new BackupWish(Guid.NewGuid()), token);
        // The status shows no progress for a backup of changes.
        await Wait.UntilAsync("the backup has begun", () => cluster.BackupBytes > bytes + (1 << 20));
        return async () => await ReadAsync() is var record && record!.Failure is { } failure
            ? throw new BenchException(failure.Message)
            : record.Good!.Moment != before.Good!.Moment;

        async Task<ScheduleRecord?> ReadAsync() => (await BackupRecords.Schedule.ReadAsync(silos.Store, token)).Record;
    }

    private async Task<Func<Task<bool>>> BeginCatchUpAsync()
    {
        var victim = new NodeName($"silo-{Victim}");
        await cluster.Silos.StartMissingAsync(token);
        IReadOnlyList<GroupStatus> groups = (await silos.Administration.GetStatusAsync(token)).Groups;
        return async () => await silos.Administration.GetStatusAsync(token) is var status
            && groups.All(group => status.Replicas.Any(replica =>
                replica.Node == victim && replica.Group == group.Group && replica.Applied >= group.Commit));
    }

    /// <summary>The new group copies its rows after the split, and then has a snapshot file on each silo.</summary>
    private async Task<Func<Task<bool>>> BeginSplitAsync()
    {
        int before = (await silos.Administration.GetStatusAsync(token)).Nodes.Max(node => node.Snapshots);
        var split = new SplitRequest("Z1"u8.ToArray());
        await Wait.UntilAsync("the group has split", async () =>
        {
            AdministrationAnswer answer = await silos.Administration.AdministerAsync(split, token);
            split = split with { IsRepeat = true };
            return answer.Status == AdministrationStatus.Done
                || (answer.Status == AdministrationStatus.UnderWay ? false : throw new BenchException(answer.Text));
        });
        return async () =>
            (await silos.Administration.GetStatusAsync(token)).Nodes.All(node => node.Snapshots > before);
    }
}
