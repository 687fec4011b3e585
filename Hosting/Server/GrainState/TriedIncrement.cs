using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Stages an increment only if its counter has room for it now, so that the grain can react if not.</summary>
/// <remarks>
/// The read adds no condition, so grains that share a counter conflict only when one of them reaches the bound.
/// </remarks>
internal static class TriedIncrement
{
    /// <param name="increment">Has one write, which is an increment with bounds.</param>
    public static async Task<CounterResult> StageAsync(
        StagedChanges staged, IKeyValueStore store, StoreTransaction increment)
    {
        WriteOperation write = increment.Writes[0];
        // A transaction reads its own writes, so this one finds the sum that the commit would have now.
        StoreTransaction trial = store.Transaction();
        foreach (WriteOperation earlier in staged.ListWrites(write.Key)) trial.Add(earlier);
        VersionedValue after = (await trial.Add(write).ReadAsync(write.Key))!;
        long sum = long.Parse(after.Value.Span, provider: null);
        if (sum < write.Bounds!.Min || sum > write.Bounds.Max)
            return new CounterResult(Applied: false, sum - write.Amount, after.TimeLeft);
        staged.Add(increment, isTried: true);
        return new CounterResult(Applied: true, sum, after.TimeLeft);
    }
}
