using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>The span and the metrics of a read or write of a grain's state. Callers check <see cref="IsOn"/> first.
/// </summary>
internal static class StateTelemetry
{
    public const string Read = "ReadState";
    public const string Write = "WriteState";
    public const string Clear = "ClearState";

    private const string Conflict = "Conflict";

    private static readonly Meter s_meter = new(StoreTelemetry.Name);
    private static readonly GrainTypeLabels s_labels = new(most: 200);

    private static readonly Histogram<double> s_seconds = s_meter.CreateHistogram("raft.state_duration_seconds", "s",
        "How long a read, write or clear of a grain's state took.", tags: null, RequestMetrics.Bounds);

    private static readonly Histogram<long> s_bytes = s_meter.CreateHistogram("raft.state_bytes", "By",
        "The serialized size of a grain's state that was read or written.", tags: null, new InstrumentAdvice<long>
        {
            HistogramBucketBoundaries = [64, 256, 1 << 10, 4 << 10, 16 << 10, 64 << 10, 256 << 10, 1 << 20, 4 << 20, 16 << 20],
        });

    private static readonly Counter<long> s_conflicts = s_meter.CreateCounter<long>("raft.state_conflicts", "{conflict}",
        "Writes of a grain's state that were refused because the state had changed.");

    public static bool IsOn => RequestMetrics.AreOn || s_seconds.Enabled || s_conflicts.Enabled || ProviderSpans.AreOn;

    public static void NoteSize(string operation, StateRecord state, ReadOnlyMemory<byte>? value)
    {
        if (s_bytes.Enabled && value is { } bytes)
            s_bytes.Record(bytes.Length, new("grain_type", s_labels.Of(state.Grain.Type)), new("operation", operation));
    }

    /// <summary>Runs the call at once, so that it sees the state as it is now.</summary>
    public static async Task MeasureAsync(string operation, StateRecord state, TimeProvider time, Func<Task> call)
    {
        string type = s_labels.Of(state.Grain.Type);
        long start = time.GetTimestamp();
        string outcome = "Answered";
        Activity? span = ProviderSpans.AreOn ? ProviderSpans.Start(operation, type) : null;
        if (span is { IsAllDataRequested: true })
            span.SetTag("orleans.grain.id", state.Grain.ToString()).SetTag("orleans.storage.state.name", state.Name);
        try
        {
            await ProviderSpans.EndWith(span, RunAsync(call));
        }
        catch (Exception failure)
        {
            outcome = OutcomeOf(failure);
            throw;
        }
        finally
        {
            double seconds = time.GetElapsedTime(start).TotalSeconds;
            RequestMetrics.Record(operation, outcome, seconds);
            s_seconds.Record(seconds, new("grain_type", type), new("operation", operation));
            // Adding 0 creates the series, so that Prometheus sees the first conflict as a rise.
            if (operation != Read) s_conflicts.Add(outcome == Conflict ? 1 : 0, new KeyValuePair<string, object?>("grain_type", type));
        }
    }

    /// <summary>Turns an exception that the call throws at once into a failed task.</summary>
    private static async Task RunAsync(Func<Task> call) => await call();

    private static string OutcomeOf(Exception failure) => failure switch
    {
        KeyValueException known => known.Code,
        InconsistentStateException => Conflict,
        UniqueIndexException => "UniqueIndex",
        OperationCanceledException => "Canceled",
        _ => RequestMetrics.UnexpectedError,
    };
}

/// <summary>Names grain types for metrics, with a bounded number of names. Thread-safe.</summary>
internal sealed class GrainTypeLabels(int most)
{
    public const string Other = "other";

    private readonly ConcurrentDictionary<GrainType, string> _labels = [];
    private readonly Lock _lock = new();
    private volatile bool _isFull;

    public string Of(GrainType type)
    {
        if (_labels.TryGetValue(type, out string? label)) return label;
        if (_isFull) return _labels.GetValueOrDefault(type, Other);
        lock (_lock)
        {
            if (_isFull) return _labels.GetValueOrDefault(type, Other);
            // All instances of a generic grain class share a name.
            label = _labels.GetOrAdd(type, type.ToString()!.Split('[')[0]);
            _isFull = _labels.Count >= most;
            return label;
        }
    }
}
