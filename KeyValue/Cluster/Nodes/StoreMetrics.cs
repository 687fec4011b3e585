using System.Diagnostics.Metrics;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Publishes a node's metrics on the meter <c>Orleans.Raft</c>. Values are read when a listener asks for them;
/// <c>docs/reference/metrics.md</c> explains each.
/// </summary>
public sealed class StoreMetrics : IDisposable
{
    /// <summary>The name of all the store's meters and activity sources.</summary>
    public const string Name = "Orleans.Raft";

    private readonly Meter _meter = new(Name);
    private readonly StoreNode _node;
    private readonly KeyValuePair<string, object?> _tag;

    internal StoreMetrics(StoreNode node, ActivityLog activity)
    {
        (_node, Activity) = (node, activity);
        _tag = new("node", node.Name.Value);
        Count("raft.proposed_batches", "{batch}", StoreCount.ProposedBatches);
        Count("raft.committed_entries", "{entry}", StoreCount.CommittedEntries);
        Count("raft.applied_entries", "{entry}", StoreCount.AppliedEntries);
        Count("raft.read_batches", "{batch}", StoreCount.ReadBatches);
        Count("raft.busy_requests", "{request}", StoreCount.BusyRequests);
        Count("raft.elections", "{election}", StoreCount.Elections);
        Count("raft.leader_changes", "{change}", StoreCount.LeaderChanges);
        Count("raft.refused_messages", "{message}", StoreCount.RefusedMessages);
        Count("raft.digest_mismatches", "{comparison}", StoreCount.DigestMismatches);
        Count("raft.snapshot_sent_bytes", "By", StoreCount.SnapshotSentBytes);
        Count("raft.snapshot_received_bytes", "By", StoreCount.SnapshotReceivedBytes);
        _meter.CreateObservableCounter("raft.sent_messages", () => Of(_node.SentMessages), "{message}");
        Gauge("raft.replicas", "{replica}", static replicas => replicas.Count);
        Gauge("raft.led_groups", "{group}", static replicas => replicas.Count(r => r.Status.Role == "leader"));
        Gauge("raft.leaderless_replicas", "{replica}",
            static replicas => replicas.Count(r => r.StopReason is null && r.Leader is null));
        Gauge("raft.stopped_replicas", "{replica}", static replicas => replicas.Count(r => r.StopReason is not null));
        Gauge("raft.waiting_requests", "{request}", static replicas => replicas.Sum(r => r.WaitingRequests));
        Gauge("raft.waiting_bytes", "By", static replicas => replicas.Sum(r => r.WaitingBytes));
        Gauge("raft.data_bytes", "By", static replicas => replicas.Sum(r => r.KeyValueBytes));
        Gauge("raft.memory_bytes", "By", static replicas => replicas.Sum(r => r.MemoryBytes));
        SpaceGauge("raft.memory_limit_bytes", static space => space.Memory.Budget?.LimitBytes);
        SpaceGauge("raft.memory_room_bytes", static space => space.Memory.Budget?.RoomBytes);
        SpaceGauge("raft.disk_free_bytes", static space => space.Disk.Budget?.FreeBytes);
        SpaceGauge("raft.disk_reserve_bytes", static space => space.Disk.Budget?.ReserveBytes);
        EngineGauge("raft.engine_disk_bytes", "By", static engine => engine.Engine.Status.DiskBytes);
        EngineGauge("raft.engine_cache_bytes", "By", static engine => engine.Health().CacheBytes);
        EngineGauge("raft.engine_slowing_nodes", "{node}", static engine => engine.Engine.Status.SlowsWrites ? 1 : 0);
        EngineCount("raft.cache_hit_keys", "{key}", static engine => engine.Hits);
        EngineCount("raft.cache_missed_keys", "{key}", static engine => engine.Misses);
        EngineCount("raft.unfetched_keys", "{key}", static engine => engine.Unfetched);
        _meter.CreateObservableGauge("raft.log_bytes", () => Of(_node.Storage.Status.LogBytes), "By");
        _meter.CreateObservableGauge("raft.snapshot_files", () => Of(_node.Storage.Status.SnapshotFiles), "{file}");
        _meter.CreateObservableGauge("raft.flush_stall_seconds",
            () => new Measurement<double>(_node.Storage.StalledFor.TotalSeconds, _tag), "s");
    }

    internal ActivityLog Activity { get; }

    public void Dispose() => _meter.Dispose();

    private void Count(string name, string unit, StoreCount count) =>
        _meter.CreateObservableCounter(name, () => Of(_node.Counters[count]), unit);

    private void Gauge(string name, string unit, Func<IReadOnlyList<Replica>, long> read) =>
        _meter.CreateObservableGauge(name, () => Of(read(_node.Replicas)), unit);

    private void SpaceGauge(string name, Func<SpaceGuard, long?> read) => _meter.CreateObservableGauge(name,
        IEnumerable<Measurement<long>> () => read(_node.Space) is { } bytes ? [Of(bytes)] : [], "By");

    private void EngineGauge(string name, string unit, Func<EngineAccess, long> read) =>
        _meter.CreateObservableGauge(name, () => OfEngine(read), unit);

    private void EngineCount(string name, string unit, Func<EngineAccess, long> read) =>
        _meter.CreateObservableCounter(name, () => OfEngine(read), unit);

    private IEnumerable<Measurement<long>> OfEngine(Func<EngineAccess, long> read) =>
        _node.States.Engine is { } engine ? [Of(read(engine))] : [];

    private Measurement<long> Of(long value) => new(value, _tag);
}
