using System.Diagnostics.Metrics;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Publishes a node's metrics on the meter <c>Orleans.Raft</c>. Values are read when a listener asks for them;
/// <c>docs/reference/errors.md#metrics</c> explains each.
/// </summary>
internal sealed class StoreMetrics : IDisposable
{
    private readonly Meter _meter = new(StoreTelemetry.Name);
    private readonly StoreNode _node;
    private readonly KeyValuePair<string, object?> _tag;

    internal StoreMetrics(StoreNode node, ActivityLog activity)
    {
        (_node, Activity) = (node, activity);
        _tag = new("node", node.Name.Value);
        AddCounters();
        AddReplicaGauges();
        AddClusterGauges();
        AddStorageGauges();
        AddEngineMetrics();
    }

    internal ActivityLog Activity { get; }

    public void Dispose() => _meter.Dispose();

    private void AddCounters()
    {
        Count("raft.write_batches", "{batch}", StoreCount.WriteBatches, "Batches of writes that this node's leaders took.");
        Count("raft.proposed_batches", "{batch}", StoreCount.ProposedBatches,
            "Log entries that this node's leaders made of those batches.");
        Count("raft.replica_turns", "{turn}", StoreCount.Turns, "Times that a replica here worked through its inbox.");
        Count("raft.replica_ticks", "{tick}", StoreCount.Ticks, "Ticks of the timers of the replicas here.");
        Count("raft.committed_entries", "{entry}", StoreCount.CommittedEntries, "Log entries known to be committed.");
        Count("raft.applied_entries", "{entry}", StoreCount.AppliedEntries,
            "Log entries applied, or covered by an installed snapshot.");
        Count("raft.read_batches", "{batch}", StoreCount.ReadBatches, "Batches of reads that were served.");
        Count("raft.busy_requests", "{request}", StoreCount.BusyRequests,
            "Requests refused because too many were waiting.");
        Count("raft.conflicting_writes", "{write}", StoreCount.ConflictingWrites,
            "Attempts to write that this node's leaders refused because a condition failed or a key was locked.");
        Count("raft.elections", "{election}", StoreCount.Elections, "Elections in which a replica here campaigned.");
        Count("raft.timeout_elections", "{election}", StoreCount.TimeoutElections,
            "Those of the elections that followed a timeout, and not a transfer or a split.");
        Count("raft.leader_changes", "{change}", StoreCount.LeaderChanges,
            "Times that a replica here learned of another leader.");
        Count("raft.refused_messages", "{message}", StoreCount.RefusedMessages,
            "Messages that replicas refused as malformed or misdirected.");
        Count("raft.digest_mismatches", "{comparison}", StoreCount.DigestMismatches,
            "Comparisons in which a group's replicas had different data.");
        Count("raft.snapshot_sent_bytes", "By", StoreCount.SnapshotSentBytes, "Snapshot bytes sent, including retries.");
        Count("raft.snapshot_received_bytes", "By", StoreCount.SnapshotReceivedBytes,
            "Snapshot bytes received and written.");
        _meter.CreateObservableCounter("raft.sent_messages", () => Of(_node.SentMessages), "{message}",
            "Messages sent to other nodes.");
    }

    private void AddReplicaGauges()
    {
        Gauge("raft.replicas", "{replica}", static replicas => replicas.Count, "Replicas that are open.");
        Gauge("raft.led_groups", "{group}", static all => all.Count(r => r.Phase == ReplicaPhase.Leader),
            "Groups that are led here.");
        Gauge("raft.leaderless_replicas", "{replica}",
            replicas => replicas.Count(r => r.StopReason is null && !_node.HasWorkingLeader(r)),
            "Replicas that know no leader, or whose group has no majority.");
        Gauge("raft.stopped_replicas", "{replica}", static replicas => replicas.Count(r => r.StopReason is not null),
            "Replicas that have stopped until the silo restarts.");
        Gauge("raft.waiting_requests", "{request}", static replicas => replicas.Sum(r => r.WaitingRequests),
            "Requests without an answer yet.");
        Gauge("raft.waiting_bytes", "By", static replicas => replicas.Sum(r => r.WaitingBytes),
            "The size of waiting requests and of the messages in replicas' inboxes.");
        Gauge("raft.data_bytes", "By", static replicas => replicas.Sum(r => r.KeyValueBytes),
            "The size of keys and values.");
        Gauge("raft.memory_bytes", "By", static replicas => replicas.Sum(r => r.MemoryBytes),
            "The estimated heap of keys and values.");
    }

    private void AddClusterGauges()
    {
        ClusterGauge("raft.down_nodes", "{node}", static seen => seen.DownNodes,
            "Members of the cluster that do not answer this node.");
        ClusterGauge("raft.degraded_groups", "{group}", static seen => seen.DegradedGroups,
            "Groups of the cluster that lack a replica since a node went down.");
        ClusterGauge("raft.unavailable_groups", "{group}", static seen => seen.WithoutMajority.Length,
            "Groups of the cluster of which this node reaches no majority.");
        _meter.CreateObservableGauge("raft.overloaded_nodes", () => _node.Control?.Strain is not { Overload: var limit } ? []
            : Array.ConvertAll(Enum.GetValues<Bottleneck>(), resource =>
                new Measurement<long>(resource == limit ? 1 : 0, _tag, new("resource", $"{resource}".ToLowerInvariant()))),
            "{node}", "1 while calls wait for this resource of the node.");
        _meter.CreateObservableGauge("raft.slow_nodes", () => Of(_node.Control?.Strain?.WhySlow is null ? 0 : 1), "{node}",
            "1 while this node answers much later than its peers.");
    }

    private void AddStorageGauges()
    {
        SpaceGauge("raft.memory_limit_bytes", static space => space.Memory.Budget?.LimitBytes,
            "The memory that the store may use in this process.");
        SpaceGauge("raft.memory_room_bytes", static space => space.Memory.Budget?.RoomBytes,
            "The memory that further data may take. Writes are refused below zero.");
        SpaceGauge("raft.disk_free_bytes", static space => space.Disk.Budget?.FreeBytes,
            "Space left on the disk, or in the slot's quota.");
        SpaceGauge("raft.disk_reserve_bytes", static space => space.Disk.Budget?.ReserveBytes,
            "Writes are refused while less disk space than this is free.");
        _meter.CreateObservableGauge("raft.log_bytes", () => Of(_node.Storage.Status.LogBytes), "By",
            "The size of the log on disk.");
        _meter.CreateObservableGauge("raft.snapshot_files", () => Of(_node.Storage.Status.SnapshotFiles), "{file}",
            "Snapshots on disk.");
        _meter.CreateObservableGauge("raft.flush_stall_seconds",
            () => new Measurement<double>(_node.Storage.StalledFor.TotalSeconds, _tag), "s",
            "How long the current flush, or a slot's ownership check, has taken.");
    }

    private void AddEngineMetrics()
    {
        EngineGauge("raft.engine_disk_bytes", "By", static engine => engine.Engine.Status.DiskBytes,
            "The size of the disk engine's files.");
        EngineGauge("raft.engine_cache_bytes", "By", static engine => engine.Health().CacheBytes,
            "The disk engine's caches and write buffers.");
        EngineGauge("raft.engine_slowing_nodes", "{node}", static engine => engine.Engine.Status.SlowsWrites ? 1 : 0,
            "1 while the disk engine delays checkpoints, because compaction is behind.");
        EngineCount("raft.cache_hit_keys", static engine => engine.Hits, "Keys of reads and writes that were in memory.");
        EngineCount("raft.cache_missed_keys", static engine => engine.Misses,
            "Keys that a worker fetched from the disk engine.");
        EngineCount("raft.unfetched_keys", static engine => engine.Unfetched,
            "Keys that a replica had to read itself, because the cache could not hold them.");
    }

    private void Count(string name, string unit, StoreCount count, string description) =>
        _meter.CreateObservableCounter(name, () => Of(_node.Counters[count]), unit, description);

    private void Gauge(string name, string unit, Func<IReadOnlyList<Replica>, long> read, string description) =>
        _meter.CreateObservableGauge(name, () => Of(read(_node.Replicas)), unit, description);

    private void ClusterGauge(string name, string unit, Func<Redundancy, long> read, string description) =>
        _meter.CreateObservableGauge(name,
            IEnumerable<Measurement<long>> () => _node.Control?.Story is { } story ? [Of(read(story.Seen))] : [], unit,
            description);

    private void SpaceGauge(string name, Func<SpaceGuard, long?> read, string description) =>
        _meter.CreateObservableGauge(name,
            IEnumerable<Measurement<long>> () => read(_node.Space) is { } bytes ? [Of(bytes)] : [], "By", description);

    private void EngineGauge(string name, string unit, Func<EngineAccess, long> read, string description) =>
        _meter.CreateObservableGauge(name, () => OfEngine(read), unit, description);

    private void EngineCount(string name, Func<EngineAccess, long> read, string description) =>
        _meter.CreateObservableCounter(name, () => OfEngine(read), "{key}", description);

    private IEnumerable<Measurement<long>> OfEngine(Func<EngineAccess, long> read) =>
        _node.States.Engine is { } engine ? [Of(read(engine))] : [];

    private Measurement<long> Of(long value) => new(value, _tag);
}
