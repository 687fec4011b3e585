using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Bench;

/// <summary>The latencies of calls, by their kind and the second for which they were planned. Failed calls count too.
/// </summary>
internal sealed class CallTimes
{
    private readonly Lock _lock = new();
    private readonly Dictionary<(int Kind, int Second), LatencyHistogram> _latencies = [];
    private readonly List<(int Second, string Name)> _failures = [];

    public int Seconds => _latencies.Count == 0 ? 0 : _latencies.Keys.Max(key => key.Second) + 1;

    public static string NameOfFailure(Task call)
    {
        Exception? failure = call.Exception?.GetBaseException();
        if (failure is KvGrainException { Code: var code }) return code;
        // Orleans wraps a storage's exception, and keeps only its text.
        string text = $"{failure?.GetType().Name} {failure?.Message}";
        return Array.Find(["OutcomeUnknown", "Unavailable"],
                kind => text.Contains($"{kind}Exception", StringComparison.Ordinal))
            ?? failure?.GetType().Name ?? "Cancelled";
    }

    public static string Describe(IReadOnlyCollection<KeyValuePair<string, int>> failures) =>
        failures.Count == 0 ? "none" : string.Join(", ", failures.Select(kind => $"{kind.Value:N0} {kind.Key}"));

    /// <summary>Thread-safe. Read the results only after the last call has been added.</summary>
    /// <param name="failure">Null if the call has succeeded.</param>
    public void Add(int kind, TimeSpan planned, TimeSpan latency, string? failure)
    {
        (int Kind, int Second) key = (kind, (int)planned.TotalSeconds);
        lock (_lock)
        {
            if (!_latencies.TryGetValue(key, out LatencyHistogram? histogram)) _latencies[key] = histogram = new();
            histogram.RecordNanoseconds((long)latency.TotalNanoseconds);
            if (failure is not null) _failures.Add((key.Second, failure));
        }
    }

    /// <summary>The latencies of the calls that were planned from one second until before another.</summary>
    /// <param name="kind">Null for all kinds.</param>
    public LatencyHistogram Latency(int? kind = null, int start = 0, int end = int.MaxValue)
    {
        var merged = new LatencyHistogram();
        foreach (((int ownKind, int second), LatencyHistogram latency) in _latencies)
        {
            if (ownKind == (kind ?? ownKind) && second >= start && second < end) merged.Merge(latency);
        }
        return merged;
    }

    /// <summary>The slowest call of each second, in milliseconds, which shows when the pauses were.</summary>
    public string DescribeSeconds() => "the slowest call of each second in ms: " + string.Join(' ', Enumerable
        .Range(0, Seconds).Select(second => $"{Latency(kind: null, second, second + 1).QuantileMilliseconds(1):0}"));

    /// <summary>How many of those calls have failed, by the name of the failure.</summary>
    public Dictionary<string, int> Failures(int start = 0, int end = int.MaxValue) =>
        new(_failures.Where(one => one.Second >= start && one.Second < end).CountBy(one => one.Name));
}
