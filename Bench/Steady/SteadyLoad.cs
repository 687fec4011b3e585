using Orleans.Raft.Shell;

namespace Orleans.Raft.Bench;

/// <summary>Half puts and half linearizable gets of uniformly random keys, which all have one prefix.</summary>
/// <param name="plan">Gives the keys and the size of values, and the callers and the duration at the peak rate.</param>
internal sealed class SteadyLoad(ISteadyStore store, LoadPlan plan)
{
    public const int Put = 0, Get = 1;

    /// <summary>Each value is a random slice of so many more bytes, so that the stores cannot compress them.</summary>
    private const int NoiseBytes = 1 << 20;

    private readonly byte[] _noise = (plan with { ValueBytes = plan.ValueBytes + NoiseBytes }).CreateValue();

    public ISteadyStore Store => store;

    public Task FillAsync(CancellationToken token) =>
        LoadRunner.FillAsync(plan, (_, key) => new ValueTask(CallAsync(Put, key)), token);

    public FixedRate At(int perSecond) =>
        new(perSecond, kinds: 2, kind => CallAsync(kind, LoadKeys.Key(Random.Shared.Next(plan.Keys))));

    /// <summary>Each caller makes its next call as soon as it has an answer.</summary>
    public Task<Measurement> RunAtPeakAsync(CancellationToken token) => LoadRunner.RunAgainstOthersAsync(
        plan, (_, key) => new ValueTask(CallAsync(Random.Shared.Next(2), key)), token);

    private async Task CallAsync(int kind, byte[] name)
    {
        byte[] key = [.. "users/"u8, .. name];
        if (kind == Get) plan.CheckValue(await store.GetLengthAsync(key));
        else await store.PutAsync(key, _noise.AsSpan(Random.Shared.Next(NoiseBytes), plan.ValueBytes).ToArray());
    }
}
