using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>Reads the counters of the store in this process, and what the process has used.</summary>
internal sealed class SiloCounts : IDisposable
{
    public const string Microseconds = "microseconds", PeakBytes = "peak bytes", DeadSilos = "dead silos", LinkWrites = "raft.link_writes";
    public const string Flushes = "raft.flush_bytes", FlushMicroseconds = "flush microseconds";
    public const string PausedSeconds = "paused seconds";

    private readonly MeterListener _listener = new();
    private readonly Dictionary<string, double> _counts = [];
    private readonly Dictionary<(string Name, string Task), double> _threads = [];
    private long _linkWrites, _flushes;

    public SiloCounts()
    {
        _listener.InstrumentPublished = static (instrument, listener) =>
        {
            if (instrument.Meter.Name == StoreTelemetry.Name && instrument is ObservableCounter<long> or { Name: LinkWrites or Flushes })
                listener.EnableMeasurementEvents(instrument);
        };
        _listener.SetMeasurementEventCallback<long>((instrument, value, _, _) =>
        {
            if (instrument.IsObservable) _counts[instrument.Name] = _counts.GetValueOrDefault(instrument.Name) + value;
            else if (instrument.Name == Flushes) Interlocked.Increment(ref _flushes);
            else Interlocked.Add(ref _linkWrites, value);
        });
        _listener.Start();
    }

    public Dictionary<string, double> Read(IClusterMembershipService membership)
    {
        _counts.Clear();
        _listener.RecordObservableInstruments();
        using var process = Process.GetCurrentProcess();
        return new(_counts)
        {
            [LinkWrites] = Interlocked.Read(ref _linkWrites),
            [Flushes] = Interlocked.Read(ref _flushes),
            [FlushMicroseconds] = ThreadMicroseconds("raft-log"),
            [Microseconds] = Environment.CpuUsage.TotalTime.TotalMicroseconds - ThreadMicroseconds(".NET Tiered Com"),
            [PausedSeconds] = GC.GetTotalPauseDuration().TotalSeconds,
            [PeakBytes] = process.PeakWorkingSet64,
            [DeadSilos] = membership.CurrentSnapshot.Members.Values.Count(silo => silo.Status == SiloStatus.Dead),
        };
    }

    public void Dispose() => _listener.Dispose();

    /// <summary>The processor time of the threads with this name, also of those that have ended; 0 except on Linux.</summary>
    private double ThreadMicroseconds(string name)
    {
        foreach (string task in OperatingSystem.IsLinux() ? Directory.GetDirectories("/proc/self/task") : [])
        {
            try
            {
                if (File.ReadAllText($"{task}/comm").TrimEnd() != name) continue;
                _threads[(name, task)] = double.Parse(File.ReadAllText($"{task}/schedstat").Split(' ')[0], CultureInfo.InvariantCulture) / 1000;
            }
            catch (IOException) when (!Directory.Exists(task))
            {
                // The thread has ended meanwhile.
            }
        }
        return _threads.Where(thread => thread.Key.Name == name).Sum(thread => thread.Value);
    }
}
