using System.Diagnostics;

namespace Orleans.Raft.Bench;

/// <summary>The result of one run of grain state writes.</summary>
internal sealed record GrainStateRun(double PerSecond, double P50Milliseconds, double P99Milliseconds);

/// <summary>Grains that write their states.</summary>
internal sealed class GrainStateLoad(IGrainFactory factory, int callers, int stateBytes)
{
    /// <summary>Lets each caller write the state of its own grain. Any failed write ends the benchmark.</summary>
    /// <param name="fromClient">If true, each write is a call from the client. Otherwise grains write in a
    /// loop.</param>
    public async Task<GrainStateRun> RunAsync(
        string storage, bool fromClient, TimeSpan duration, CancellationToken cancellationToken)
    {
        IStateWriterGrain[] grains =
            [.. Enumerable.Range(0, callers).Select(i => factory.GetGrain<IStateWriterGrain>(i, storage, null))];
        await Task.WhenAll(grains.Select(grain => grain.Write(stateBytes))).WaitAsync(cancellationToken);

        long start = Stopwatch.GetTimestamp();
        float[][] byCaller = await Task.WhenAll(grains.Select(grain => fromClient
            ? StateWriterGrain.RepeatAsync(() => grain.Write(stateBytes), duration)
            : grain.WriteFor(stateBytes, duration))).WaitAsync(cancellationToken);
        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        float[] all = [.. byCaller.SelectMany(milliseconds => milliseconds).Order()];
        return new GrainStateRun(all.Length / seconds, all[all.Length / 2], all[(int)(all.Length * 0.99)]);
    }
}
