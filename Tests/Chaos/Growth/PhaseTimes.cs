using Orleans.Raft.Shell;

namespace Orleans.Raft.Growth;

/// <summary>Request latencies, grouped by the phase in which each request was sent. Thread-safe.</summary>
internal sealed class PhaseTimes
{
    private readonly Lock _lock = new();
    private readonly List<(string Name, bool Moves, LatencyHistogram Times)> _phases = [];

    /// <summary>The phase that newly sent requests belong to.</summary>
    public int Current
    {
        get
        {
            lock (_lock) return _phases.Count - 1;
        }
    }

    /// <param name="moves">Whether groups or replicas move.</param>
    public void Begin(string name, bool moves)
    {
        lock (_lock) _phases.Add((name, moves, new LatencyHistogram()));
    }

    public void Record(int phase, TimeSpan time)
    {
        lock (_lock) _phases[phase].Times.RecordNanoseconds((long)time.TotalNanoseconds);
    }

    /// <summary>
    /// The latencies of all phases in which groups or replicas move, or of the fastest phase at rest. The fastest is
    /// used because the first phase includes the warm-up.
    /// </summary>
    public LatencyHistogram Of(bool moves)
    {
        lock (_lock)
        {
            if (!moves)
            {
                return _phases.Where(phase => !phase.Moves)
                    .MinBy(phase => phase.Times.QuantileNanoseconds(0.99)).Times;
            }
            var all = new LatencyHistogram();
            foreach (var phase in _phases.Where(phase => phase.Moves)) all.Merge(phase.Times);
            return all;
        }
    }

    /// <summary>Returns one line per phase.</summary>
    public IReadOnlyList<string> Describe()
    {
        lock (_lock)
        {
            return [.. _phases.Select(phase => FormattableString.Invariant(
                $"{phase.Name}: {phase.Times.Count} requests, p50 {phase.Times.QuantileMilliseconds(0.5):0.0} ms, ")
                + FormattableString.Invariant($"p99 {phase.Times.QuantileMilliseconds(0.99):0.0} ms, ")
                + FormattableString.Invariant($"slowest {phase.Times.MaxNanoseconds / 1e6:0.0} ms"))];
        }
    }
}
