using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Measures how long clients' requests take, with the meter and the activity source
/// <c>Orleans.Raft</c>. Nothing is measured while nobody listens to them.</summary>
internal static class RequestMetrics
{
    /// <summary>The outcome of a request that ended with an exception that has no error code.</summary>
    public const string UnexpectedError = "UnexpectedError";

    private const string Name = "Orleans.Raft";

    private static readonly ActivitySource s_source = new(Name);
    private static readonly Meter s_meter = new(Name);

    /// <summary>From a read in memory to a call that reaches its deadline, in seconds.</summary>
    public static readonly InstrumentAdvice<double> Bounds = new()
    {
        HistogramBucketBoundaries = [0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    };

    private static readonly Histogram<double> s_seconds = s_meter.CreateHistogram("raft.request_duration_seconds", "s",
        "How long a silo took for a client's request, or for a read or write of a grain's state.", tags: null, Bounds);

    public static bool AreOn => s_seconds.Enabled || s_source.HasListeners();

    public static RequestMeasurement Begin([CallerMemberName] string operation = "") =>
        new(operation, s_seconds.Enabled ? Stopwatch.GetTimestamp() : 0, s_source.StartActivity(operation));

    internal static void Record(in RequestMeasurement measured, string outcome)
    {
        measured.Activity?.SetTag("outcome", outcome);
        measured.Activity?.Dispose();
        if (measured.Start != 0) Record(measured.Operation, outcome, Stopwatch.GetElapsedTime(measured.Start).TotalSeconds);
    }

    internal static void Record(string operation, string outcome, double seconds) =>
        s_seconds.Record(seconds, new("operation", operation), new("outcome", outcome));
}

/// <summary>One request that is under way.</summary>
internal readonly record struct RequestMeasurement(string Operation, long Start, Activity? Activity)
{
    public void End(string outcome) => RequestMetrics.Record(this, outcome);
}
