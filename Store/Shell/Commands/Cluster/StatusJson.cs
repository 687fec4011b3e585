using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>The result of <c>status --json</c>.</summary>
internal static class StatusJson
{
    public static void AddItems(JsonResult json, ClusterStatus status) => json
        .List("groups", status.Groups, group => json.Text("group", group.Group.ToString())
            .Bytes("start", group.Start.Span).Bytes("end", group.End.Span).Text("leader", group.Leader?.Value)
            .Number("term", group.Term.Value).Number("commit", group.Commit.Value))
        .List("replicas", status.Replicas, replica => json.Text("group", replica.Group.ToString())
            .Text("node", replica.Node.Value).Text("role", replica.Role).Number("term", replica.Term.Value)
            .Number("commit", replica.Commit.Value).Number("applied", replica.Applied.Value)
            .Text("reason", replica.Reason))
        .List("nodes", status.Nodes, node => json.Text("node", node.Node.Value).Text("state", node.IsUp ? "up" : "down")
            .Number("logBytes", node.LogBytes).Number("snapshots", node.Snapshots)
            .Number("memoryBytes", node.MemoryBytes).Text("silo", node.Silo).Text("problem", node.Problem));

    public static void AddHealth(JsonResult json, ClusterStatus status) =>
        json.List("health", status.Nodes.Where(node => node.Health is not null), node =>
        {
            NodeHealth health = node.Health!;
            json.Text("node", node.Node.Value).Text("version", health.Version)
                .Number("diskFreeBytes", health.DiskFreeBytes).Number("diskReserveBytes", health.DiskReserveBytes)
                .Fraction("slowestFlushMs", health.SlowestFlush?.TotalMilliseconds)
                .Fraction("clockOffsetMs", health.ClockOffset?.TotalMilliseconds)
                .Time("certificateEnd", health.CertificateEnd).Number("memoryLimitBytes", health.MemoryLimitBytes)
                .Number("memoryRoomBytes", health.MemoryRoomBytes).Text("notice", health.Notice);
            if (health.WhyOverloaded is { } overload) json.Text("whyOverloaded", overload);
            if (health.WhySlow is { } slow) json.Text("whySlow", slow);
            if (health.DirectLinks is { } linked) json.Texts("directLinks", linked);
            if (health.Work is { } all)
            {
                json.List("work", all, work => json.Text("what", work.What).Fraction("share", work.Share)
                    .Fraction("secondsLeft", work.Left?.TotalSeconds));
            }
            if (health.Engine is not { } engine) json.Null("engine");
            else
                json.BeginObject("engine").Number("diskBytes", engine.DiskBytes).Number("cacheBytes", engine.CacheBytes)
                    .Number("cacheHits", engine.CacheHits).Number("cacheMisses", engine.CacheMisses)
                    .Flag("slowsWrites", engine.SlowsWrites).End();
        });
}
