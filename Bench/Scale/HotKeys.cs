using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>Compares the engines on keys that fit into memory. Two clusters take turns, so both meet the same noise.
/// </summary>
internal static class HotKeys
{
    private const int Keys = 100_000;

    public static async Task RunAsync(ScalePlan plan, CancellationToken cancellationToken)
    {
        using var scratch = ScratchDirectory.Create(plan.Directory, "hot");
        await using ScaleCluster disk = await StartAsync(StoreEngine.Disk), memory = await StartAsync(StoreEngine.Memory);
        ScaleRows[] stores = [new(disk.Store, Keys), new(memory.Store, Keys)];
        foreach (ScaleRows rows in stores)
        {
            await rows.FillAsync(cancellationToken);
            if (plan.WarmUp > TimeSpan.Zero) await rows.RunAsync(plan.Clients, plan.WarmUp, 0.5, cancellationToken);
        }

        foreach ((string name, double putShare) in new[] { ("puts", 1), ("gets", 0), ("half each", 0.5) })
        {
            ScaleMeter meter = await ScaleMeter.StartAsync(disk, cancellationToken);
            List<Measurement>[] loads = [[], []];
            for (int turn = 0; turn < 2 * plan.Runs; turn++)
            {
                loads[turn % 2].Add(
                    await stores[turn % 2].RunAsync(plan.Clients, plan.Duration, putShare, cancellationToken));
            }
            Samples[] rates = Array.ConvertAll(loads, all => Samples.Of(all.Select(load => (double?)load.PerSecond)));
            Console.WriteLine($"hot, {name}: disk {rates[0].ToString("N0")}/s, memory {rates[1].ToString("N0")}/s, "
                + $"ratio {rates[0].DividedBy(rates[1]).ToString("0.00")}, "
                + $"of the means {rates[0].Values.Sum() / rates[1].Values.Sum():0.00}, "
                + $"{LargeStore.Errors([.. loads[0], .. loads[1]])}; "
                + $"disk: {await meter.DescribeAsync(cancellationToken)}");
        }

        Task<ScaleCluster> StartAsync(StoreEngine engine) => ScaleCluster.StartAsync(
            plan, Path.Combine(scratch.Path, $"{engine}"), ["--engine", $"{engine}"], cancellationToken);
    }
}
