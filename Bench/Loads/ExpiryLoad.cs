using System.Diagnostics;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Bench;

/// <summary>The measurements that were taken while many rows expired.</summary>
/// <param name="Before">Puts of other keys while all rows were still there.</param>
/// <param name="During">The same puts while the rows expired.</param>
/// <param name="LateMilliseconds">For a sample of rows, the time from the deadline until a read no longer found the
/// row.</param>
/// <param name="Left">How many rows a scan found one second after the last deadline.</param>
internal sealed record ExpiryResult(Measurement Before, Measurement During, Samples LateMilliseconds, int Left);

/// <summary>Writes rows whose deadlines are spread evenly over a window, and measures their expiry. Use an instance for
/// one run only.</summary>
/// <param name="lead">The time from the start to the first deadline.</param>
internal sealed class ExpiryLoad(MeasuredStore target, int rows, TimeSpan lead, TimeSpan window)
{
    private const int FillCallers = 1024;
    private const int SampledRows = 101;

    /// <summary>The rows have their own column family, so that a scan finds only them.</summary>
    private const ColumnFamily Family = ColumnFamily.Lock;

    private static readonly TimeSpan s_probePause = TimeSpan.FromMilliseconds(20);

    private readonly Stopwatch _clock = Stopwatch.StartNew();

    /// <exception cref="BenchException">The first deadline came too soon.</exception>
    public async Task<ExpiryResult> RunAsync(LoadPlan plan, CancellationToken cancellation)
    {
        byte[] value = plan.CreateValue();
        await Task.WhenAll(Enumerable.Range(0, FillCallers).Select(async caller =>
        {
            for (int row = caller; row < rows; row += FillCallers)
            {
                TimeSpan timeToLive = DeadlineOf(row) - RequireTimeFor(plan);
                await target.Store.Transaction().Put(LoadKeys.Key(row), value, timeToLive, Family)
                    .CommitAsync(cancellation);
            }
        }));
        await Console.Error.WriteLineAsync($"{rows:N0} rows written in {RequireTimeFor(plan).TotalSeconds:0.0} s");
        await WaitUntilAsync(lead - plan.WarmUp - plan.Duration, cancellation);
        Measurement before = await target.PutAsync(plan, cancellation);
        Task<double[]> probes = Task.WhenAll(Enumerable.Range(1, SampledRows)
            .Select(i => ProbeAsync((int)((rows - 1L) * i / SampledRows), cancellation)));
        Measurement during =
            await target.PutAsync(plan with { WarmUp = TimeSpan.Zero, Duration = window }, cancellation);
        await WaitUntilAsync(lead + window + TimeSpan.FromSeconds(1), cancellation);
        int left = await target.Store.ScanAsync(KeyRange.All, new ScanOptions(Family), cancellation)
            .CountAsync(cancellation);
        var late = new Samples();
        foreach (double milliseconds in await probes) late.Add(milliseconds);
        return new ExpiryResult(before, during, late, left);
    }

    private TimeSpan DeadlineOf(int row) => lead + window * row / rows;

    /// <summary>Returns the elapsed time. Throws if the load can no longer finish before the first deadline.</summary>
    private TimeSpan RequireTimeFor(LoadPlan plan) => _clock.Elapsed is var now && now + plan.WarmUp + plan.Duration < lead
        ? now
        : throw new BenchException($"{lead.TotalSeconds:0} s are too short to write the rows and to measure puts "
            + "before the first deadline. Raise --lead.");

    private async Task<double> ProbeAsync(int row, CancellationToken cancellation)
    {
        // A row that expires too early gives a negative result.
        await WaitUntilAsync(DeadlineOf(row) - 2 * s_probePause, cancellation);
        while (await target.Store.GetAsync(LoadKeys.Key(row), new ReadOptions(Family), cancellation) is not null)
            await Task.Delay(s_probePause, cancellation);
        return (_clock.Elapsed - DeadlineOf(row)).TotalMilliseconds;
    }

    private Task WaitUntilAsync(TimeSpan time, CancellationToken cancellation) =>
        Task.Delay(TimeSpan.FromTicks(Math.Max(0, (time - _clock.Elapsed).Ticks)), cancellation);
}
