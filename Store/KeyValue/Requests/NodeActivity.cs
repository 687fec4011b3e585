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
internal sealed record OperationSample(long Count, IReadOnlyList<long> Latencies, IReadOnlyList<byte[]> Keys)
{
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

    internal static int StepOf(TimeSpan latency) => (int)Math.Min(LatencySteps - 1,
        StepsPerDoubling * Math.Log2(Math.Max(1, latency.TotalMicroseconds / LeastMicroseconds)));
}

/// <param name="Time">In milliseconds since 1970.</param>
/// <param name="Kind"><c>election</c>, <c>split</c>, <c>merge</c> or <c>move</c>.</param>
internal sealed record GroupEvent(long Time, string Kind, string Group, string Text);

[JsonSerializable(typeof(NodeActivity))]
[JsonSerializable(typeof(DirectoryUsage))]
[JsonSerializable(typeof(UsagePage))]
[JsonSourceGenerationOptions(RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true)]
internal sealed partial class ActivityJson : JsonSerializerContext;
