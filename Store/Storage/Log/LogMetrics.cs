using System.Diagnostics.Metrics;

namespace Orleans.Raft.Storage;

/// <summary>Metrics of flushes, in the meter <c>Orleans.Raft</c>. Nothing is measured while nobody listens to
/// it.</summary>
internal static class LogMetrics
{
    private static readonly Meter s_meter = new("Orleans.Raft");

    private static readonly Histogram<double> s_seconds = s_meter.CreateHistogram("raft.flush_duration_seconds", "s",
        "How long one write and flush of the log took.", tags: null, new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries =
                [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5],
        });

    private static readonly Histogram<long> s_bytes = s_meter.CreateHistogram("raft.flush_bytes", "By",
        "Bytes written by one flush of the log.", tags: null, new InstrumentAdvice<long>
        {
            HistogramBucketBoundaries = [4 << 10, 8 << 10, 16 << 10, 64 << 10, 256 << 10, 1 << 20, 4 << 20, 16 << 20],
        });

    public static bool AreOn => s_seconds.Enabled || s_bytes.Enabled;

    public static void Flushed(TimeSpan duration, int bytes)
    {
        s_seconds.Record(duration.TotalSeconds);
        s_bytes.Record(bytes);
    }
}
