using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>Measures how long a silo takes for clients' requests, with the meter and the activity source
/// <c>Orleans.Raft</c>. Nothing is measured while nobody listens to them.</summary>
internal static class RequestMetrics
{
    /// <summary>The outcome of a request that ended with an exception that has no error code.</summary>
    public const string UnexpectedError = "UnexpectedError";

    private static readonly ActivitySource s_source = new(StoreMetrics.Name);
    private static readonly Meter s_meter = new(StoreMetrics.Name);

    private static readonly Histogram<double> s_seconds =
        s_meter.CreateHistogram<double>("raft.request_duration_seconds", "s");

    public static bool AreOn => s_seconds.Enabled || s_source.HasListeners();

    public static RequestMeasurement Begin([CallerMemberName] string operation = "") =>
        new(operation, s_seconds.Enabled ? Stopwatch.GetTimestamp() : 0, s_source.StartActivity(operation));

    internal static void Record(in RequestMeasurement measured, string outcome)
    {
        measured.Activity?.SetTag("outcome", outcome);
        measured.Activity?.Dispose();
        if (measured.Start == 0) return;
        s_seconds.Record(Stopwatch.GetElapsedTime(measured.Start).TotalSeconds,
            new KeyValuePair<string, object?>("operation", measured.Operation),
            new KeyValuePair<string, object?>("outcome", outcome));
    }
}

/// <summary>One request that is under way.</summary>
internal readonly record struct RequestMeasurement(string Operation, long Start, Activity? Activity)
{
    public void End(string outcome) => RequestMetrics.Record(this, outcome);
}
