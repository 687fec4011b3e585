using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <summary>What the metrics read of a view, whatever its values are.</summary>
internal interface IMeasuredView
{
    string ValueType { get; }

    TimeSpan StaleFor { get; }

    int UnreadableRows { get; }
}

/// <summary>
/// The metrics of this process's views. They are tagged by the values' type, because metrics show no keys.
/// </summary>
internal static class ViewMetrics
{
    private static readonly ConditionalWeakTable<IMeasuredView, string> s_views = [];
    private static readonly Meter s_meter = CreateMeter();

    public static void Add(IMeasuredView view) => s_views.Add(view, view.ValueType);

    public static void Remove(IMeasuredView view) => s_views.Remove(view);

    private static Meter CreateMeter()
    {
        var meter = new Meter(StoreTelemetry.Name);
        meter.CreateObservableGauge("raft.view_stale_seconds", () => Worst(view => view.StaleFor.TotalSeconds), "s",
            "For how long a view may have missed writes; 0 while it is current.");
        meter.CreateObservableGauge("raft.view_unreadable_rows", () => Worst(view => view.UnreadableRows), "{row}",
            "Rows that a view leaves out, because it cannot parse them.");
        return meter;
    }

    private static IEnumerable<Measurement<double>> Worst(Func<IMeasuredView, double> measure) =>
        s_views.GroupBy(view => view.Value, view => measure(view.Key))
            .Select(type => new Measurement<double>(type.Max(), KeyValuePair.Create("type", (object?)type.Key)));
}
