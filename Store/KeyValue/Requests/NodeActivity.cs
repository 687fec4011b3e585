using System.Text.Json.Serialization;

namespace Orleans.Raft.KeyValue;

/// <summary>What a node remembers of the requests that it has answered, and of the groups that it has led.</summary>
/// <param name="Slices">Oldest first. A slice without requests is left out.</param>
/// <param name="End">When its last slice has ended, in milliseconds since 1970.</param>
internal sealed record NodeActivity(
    IReadOnlyList<ActivitySlice> Slices, IReadOnlyList<GroupEvent> Events, long? End = null)
{
    /// <summary>The length of a slice in each span. Each is a multiple of the first.</summary>
    public static readonly long[] SliceMilliseconds = [2_000, 60_000, 1_440_000];
}

/// <param name="Start">In milliseconds since 1970.</param>
/// <param name="Milliseconds">How much of the slice has passed.</param>
/// <param name="Conflicts">The writes that a condition or a lock has refused.</param>
internal sealed record ActivitySlice(
    long Start, long Milliseconds, OperationSample Reads, OperationSample Writes, OperationSample? Conflicts = null);

/// <param name="Latencies">How many operations were answered within each step of a logarithmic scale.</param>
/// <param name="Keys">The starts of the keys of some operations, each of which was as likely to be chosen.</param>
/// <param name="Digests">For each key, a hash of all its bytes if it is cut, and else 0. Null if no key is near
/// <see cref="KeyBytes"/>, and from 0.8.0.</param>
internal sealed record OperationSample(
    long Count, IReadOnlyList<long> Latencies, IReadOnlyList<byte[]> Keys, IReadOnlyList<uint>? Digests = null)
{
    /// <summary>A longer key is cut, and so much earlier that no character is cut.</summary>
    internal const int KeyBytes = 160;

    internal const int ShortestCutBytes = KeyBytes - 3;

    internal const int LatencySteps = 80;

    private const double StepsPerDoubling = 4;
    private const double LeastMicroseconds = 16;

    /// <summary>The latency that a share of all operations stayed below, to within a tenth; null without any.</summary>
    public static TimeSpan? Quantile(IReadOnlyList<OperationSample> samples, double share)
    {
        double left = share * samples.Sum(sample => sample.Count);
        for (int step = 0; step < LatencySteps && left > 0; step++)
        {
            left -= samples.Sum(sample => sample.Latencies.ElementAtOrDefault(step));
            if (left <= 0)
                return TimeSpan.FromMicroseconds(LeastMicroseconds * Math.Pow(2, (step + 0.5) / StepsPerDoubling));
        }
        return null;
    }

    /// <summary>Without digests, all long keys with the same start count as one that is cut.</summary>
    public IEnumerable<SampledKey> ListKeys() => Keys.Select((start, position) =>
        new SampledKey(start, Digests?[position] ?? (start.Length >= ShortestCutBytes ? 1u : 0)));

    internal static int StepOf(TimeSpan latency) => (int)Math.Min(LatencySteps - 1,
        StepsPerDoubling * Math.Log2(Math.Max(1, latency.TotalMicroseconds / LeastMicroseconds)));
}

/// <summary>The start of a key, and what tells it from other keys with that start.</summary>
/// <param name="Digest">0 if the key is whole.</param>
internal readonly record struct SampledKey(byte[] Start, uint Digest)
{
    public bool IsCut => Digest != 0;

    public bool Equals(SampledKey other) => Digest == other.Digest && Start.AsSpan().SequenceEqual(other.Start);

    public override int GetHashCode() => BytesComparer.Instance.GetHashCode(Start.AsMemory()) ^ (int)Digest;
}

/// <param name="Time">In milliseconds since 1970.</param>
/// <param name="Kind"><c>election</c>, <c>split</c>, <c>merge</c> or <c>move</c>.</param>
internal sealed record GroupEvent(long Time, string Kind, string Group, string Text);

[JsonSerializable(typeof(NodeActivity))]
[JsonSerializable(typeof(DirectoryUsage))]
[JsonSerializable(typeof(UsagePage))]
[JsonSourceGenerationOptions(RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true)]
internal sealed partial class ActivityJson : JsonSerializerContext;
