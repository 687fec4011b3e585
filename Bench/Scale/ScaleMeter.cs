using System.Diagnostics;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>Measures what three running silos use from one moment on.</summary>
internal sealed class ScaleMeter
{
    private readonly ScaleCluster _cluster;
    private readonly ClusterStatus _status;
    private readonly ProcessUse[] _uses;
    private readonly long _began = Stopwatch.GetTimestamp();

    private ScaleMeter(ScaleCluster cluster, ClusterStatus status)
    {
        (_cluster, _status) = (cluster, status);
        foreach (int process in cluster.ProcessIds) ProcessUse.ResetPeak(process);
        _uses = [.. cluster.ProcessIds.Select(ProcessUse.Of)];
    }

    public double Seconds => Stopwatch.GetElapsedTime(_began).TotalSeconds;

    /// <summary>The processor time of all silos together, in percent of one core.</summary>
    public double CorePercent => 100 * Uses().Sum(use => use.Processor.TotalSeconds) / Seconds;

    public static async Task<ScaleMeter> StartAsync(ScaleCluster cluster, CancellationToken cancellationToken) =>
        new(cluster, await cluster.Administration.GetStatusAsync(cancellationToken));

    public async Task<string> DescribeAsync(CancellationToken cancellationToken)
    {
        ProcessUse[] uses = Uses();
        double corePercent = CorePercent;
        ClusterStatus status = await _cluster.Administration.GetStatusAsync(cancellationToken);
        // Every election raises its group's term.
        long terms = _status.Groups.Join(status.Groups, group => group.Group, group => group.Group,
            (before, after) => (long)(after.Term.Value - before.Term.Value)).Sum();
        long hits = Growth(status, engine => engine.CacheHits), misses = Growth(status, engine => engine.CacheMisses);
        return $"{status.Groups.Count:N0} groups, {terms} new terms; "
            + $"peak resident {string.Join(" / ", uses.Select(use => $"{use.PeakBytes >> 20:N0}"))} MiB; "
            + $"all silos: {corePercent:0.0} % of a core, {uses.Sum(use => use.ReadBytes) / 1e6:N0} MB read from "
            + $"the device, {uses.Sum(use => use.WrittenBytes) / 1e6:N0} MB written"
            + (hits + misses > 0 ? $", {100.0 * hits / (hits + misses):0.0} % cache hits" : "");
    }

    private ProcessUse[] Uses() => [.. _cluster.ProcessIds.Select((id, silo) => ProcessUse.Of(id).Since(_uses[silo]))];

    private long Growth(ClusterStatus status, Func<EngineHealth, long> count)
    {
        return Sum(status) - Sum(_status);

        long Sum(ClusterStatus of) => of.Nodes.Sum(node => node.Health?.Engine is { } engine ? count(engine) : 0);
    }
}
