using System.Diagnostics;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>Forms three silos with many groups, writes a row to each, kills all silos, and reads the rows.</summary>
internal static class IdleGroups
{
    public static async Task RunAsync(ScalePlan plan, int groups, CancellationToken cancellationToken)
    {
        using var scratch = ScratchDirectory.Create(plan.Directory, "idle");
        await StartAsync("formed", (store, key) => store.PutAsync(key, key, cancellationToken: cancellationToken));
        await StartAsync("restarted", async (store, key) =>
        {
            if (await store.GetAsync(key, cancellationToken: cancellationToken) is not { } value
                || !value.Span.SequenceEqual(key))
                throw new BenchException("A row was lost in the restart.");
        });

        async Task StartAsync(string name, Func<IKeyValueStore, byte[], Task> use)
        {
            var watch = Stopwatch.StartNew();
            await using ScaleCluster cluster = await ScaleCluster.StartAsync(
                plan, scratch.Path, ["--groups", $"{groups}"], cancellationToken);
            double ready = watch.Elapsed.TotalSeconds;
            ClusterStatus status = await cluster.Administration.GetStatusAsync(cancellationToken);
            if (status.Groups.Count != groups)
                throw new BenchException($"The status has {status.Groups.Count} of {groups} groups.");
            await Parallel.ForEachAsync(status.Groups,
                new ParallelOptions { MaxDegreeOfParallelism = plan.Clients, CancellationToken = cancellationToken },
                (group, _) => new ValueTask(use(cluster.Store, ScaleCluster.KeyOf(group))));
            double served = watch.Elapsed.TotalSeconds;

            await Task.Delay(plan.WarmUp, cancellationToken);
            ScaleMeter meter = await ScaleMeter.StartAsync(cluster, cancellationToken);
            await Task.Delay(plan.Duration, cancellationToken);
            Console.WriteLine($"idle, {name}: ready after {ready:0.0} s, every group has served after {served:0.0} s; "
                + await meter.DescribeAsync(cancellationToken));
        }
    }
}
