using System.Collections.Concurrent;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Bench;

/// <summary>Runs a load plan against any store.</summary>
internal static class LoadRunner
{
    public const int FillCallers = 256;

    private const int CalibrationRuns = 6;
    private static readonly TimeSpan s_calibration = TimeSpan.FromSeconds(0.5);
    private static readonly ConcurrentDictionary<int, TimeSpan> s_costs = new();

    /// <summary>One operation on a key by the client with this number.</summary>
    public delegate ValueTask KeyOperation(int client, byte[] key);

    /// <summary>Writes every key of a plan once, with <see cref="FillCallers"/> callers.</summary>
    public static Task FillAsync(LoadPlan plan, KeyOperation write, CancellationToken cancellationToken) =>
        WriteAsync([.. Enumerable.Range(0, plan.Keys)], write, cancellationToken);

    /// <summary>Writes the keys with these numbers, with <see cref="FillCallers"/> callers.</summary>
    public static Task WriteAsync(int[] numbers, KeyOperation write, CancellationToken cancellationToken) =>
        Task.WhenAll(Enumerable.Range(0, FillCallers).Select(async caller =>
        {
            for (int i = caller; i < numbers.Length; i += FillCallers)
            {
                cancellationToken.ThrowIfCancellationRequested();
                await write(caller, LoadKeys.Key(numbers[i]));
            }
        }));

    /// <summary>Measures a store in other processes. All processor time of this process belongs to the load
    /// generator.</summary>
    public static Task<Measurement> RunAgainstOthersAsync(LoadPlan plan, KeyOperation operation,
        CancellationToken cancellationToken) =>
        RunAgainstOthersAsync(plan, LoadKind.Put, operation, operation, cancellationToken);

    /// <summary>The same with puts, gets or a mix of both.</summary>
    public static async Task<Measurement> RunAgainstOthersAsync(
        LoadPlan plan, LoadKind kind, KeyOperation put, KeyOperation get, CancellationToken cancellationToken)
    {
        var mix = new LoadMix(kind, plan);
        CpuTimes before = CpuTimes.Now();
        LoadResult result = await LoadGenerator.RunAsync(OptionsOf(plan), (client, number) =>
            (mix.IsPut(client, number) ? put : get)(client, LoadKeys.Key(mix.ChooseKey(client, number))),
            cancellationToken);
        CpuTimes used = CpuTimes.Now() - before;
        double? share = used.Busy > TimeSpan.Zero ? used.Own / used.Busy : null;
        return Measurement.From(result, share, BusyShare(used),
            CpuTimes.Each(used.Busy, OperationsOf(plan, result.OperationsPerSecond)));
    }

    /// <summary>
    /// Measures a store inside this process. The processor time of the load generator is estimated: the cost of an
    /// operation that only yields, times the number of operations.
    /// </summary>
    /// <param name="operationCost">From <see cref="CalibrateAsync"/>.</param>
    public static async Task<Measurement> RunInProcessAsync(
        LoadPlan plan, KeyOperation operation, TimeSpan operationCost, CancellationToken cancellationToken)
    {
        CpuTimes before = CpuTimes.Now();
        LoadResult result = await RunAsync(plan, operation, cancellationToken);
        CpuTimes used = CpuTimes.Now() - before;
        double operations = OperationsOf(plan, result.OperationsPerSecond);
        return Measurement.From(result, operations * operationCost / used.Own, BusyShare(used),
            CpuTimes.Each(used.Own, operations));
    }

    /// <summary>
    /// The processor time that the load generator spends on one operation. It is the lowest of several short runs,
    /// because other work of this process can only add to it. It is measured once for each number of clients. The
    /// short runs together take no longer than the plan's duration.
    /// </summary>
    public static async Task<TimeSpan> CalibrateAsync(LoadPlan plan, CancellationToken cancellationToken)
    {
        if (s_costs.TryGetValue(plan.Clients, out TimeSpan known)) return known;
        TimeSpan share = plan.Duration / CalibrationRuns;
        LoadPlan quick = plan with { Duration = share < s_calibration ? share : s_calibration, WarmUp = TimeSpan.Zero };
        TimeSpan least = TimeSpan.MaxValue;
        for (int run = 0; run < CalibrationRuns; run++)
        {
            CpuTimes before = CpuTimes.Now();
            LoadResult result = await RunAsync(quick, YieldAsync, cancellationToken);
            TimeSpan cost = (CpuTimes.Now() - before).Own / Math.Max(1, result.Operations);
            if (cost < least) least = cost;
        }
        s_costs[plan.Clients] = least;
        return least;
    }

    private static async ValueTask YieldAsync(int client, byte[] key) => await Task.Yield();

    private static Task<LoadResult> RunAsync(LoadPlan plan, KeyOperation operation, CancellationToken cancellationToken)
    {
        var keys = new LoadKeys(plan.Keys, plan.Seed);
        return LoadGenerator.RunAsync(
            OptionsOf(plan), (client, number) => operation(client, LoadKeys.Key(keys.Choose(client, number).Number)),
            cancellationToken);
    }

    private static LoadOptions OptionsOf(LoadPlan plan) =>
        new() { Clients = plan.Clients, Duration = plan.Duration, WarmUp = plan.WarmUp };

    /// <summary>Estimates the total number of operations, assuming that the warm-up ran at the measured rate.</summary>
    public static double OperationsOf(LoadPlan plan, double perSecond) =>
        perSecond * (plan.Duration + plan.WarmUp).TotalSeconds;

    private static double? BusyShare(CpuTimes used) => used.Passed > TimeSpan.Zero ? used.Busy / used.Passed : null;
}
