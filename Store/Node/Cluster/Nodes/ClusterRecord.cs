using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// A node's knowledge of its cluster. This class stores the list of members durably, and keeps the network links in
/// sync with that list. The range map, and whether this node was removed, are kept in memory only. Thread-safe.
/// </summary>
internal sealed class ClusterRecord(
    StoreNode node, StoreNodeOptions options, ClusterFormation formation, INetwork network, Lock nodeLock)
{
    private volatile FormationRecord? _record;
    private volatile NodeDirectory? _directory;
    private volatile KnownRanges? _ranges;
    private volatile bool _isDismissed;

    // The last write of the record is not known to be durable.
    private bool _isRecordInDoubt;

    /// <summary>Null until the cluster has formed.</summary>
    public FormationRecord? IfFormed => _record;

    public FormationRecord Current => _record ?? throw NotFormed();

    public NodeDirectory Directory => _directory ?? throw NotFormed();

    /// <summary>Null until the cluster has formed.</summary>
    public PeerLinks? Links { get; private set; }

    /// <summary>Null until the cluster has formed.</summary>
    public LivenessSender? LivenessSender { get; private set; }

    public MissedJoins MissedJoins { get; } = new(node);

    public INetwork Network => network;

    public KnownRanges Ranges => _ranges ?? throw NotFormed();

    /// <summary>Whether this node was removed from the cluster.</summary>
    public bool IsDismissed => _isDismissed;

    /// <summary>Marks this node as removed; false if it already was.</summary>
    public bool Dismiss() => !Interlocked.Exchange(ref _isDismissed, true);

    /// <summary>Starts from the ranges that the cluster was formed with. The caller holds the lock.</summary>
    public void BeginRanges(FormationRecord record, int level) =>
        _ranges = new KnownRanges(new RangeMap(record.Groups) { Level = level });

    /// <summary>
    /// Sets the node's initial record and creates the links to the members. The caller holds the lock.
    /// </summary>
    public void Begin(FormationRecord record)
    {
        var directory = new NodeDirectory(record.Members);
        var self = new FormationNode(node.Name, node.Storage.StoreId);
        Links = new PeerLinks(record.Cluster, self, network, directory, node.Logger);
        UseRecord(record, directory);
    }

    private InvalidOperationException NotFormed() => new($"{node.Name} is not part of a formed cluster yet.");

    /// <summary>Records the nodes, and where the meta group is. Durable on return.</summary>
    public async Task RecordNodesAsync(IReadOnlyList<FormationNode> nodes, GroupDescriptor? metaGroup)
    {
        var directory = new NodeDirectory(nodes);
        if (directory.StoreOf(node.Name) != node.Storage.StoreId)
            throw new ArgumentException(
                $"The node list omits {node.Name} or gives it the wrong store id: "
                + $"{string.Join(", ", nodes)}.", nameof(nodes));
        ValueTask writing;
        FormationRecord record;
        lock (nodeLock)
        {
            directory = new NodeDirectory([.. nodes.Except(Current.Expelled)]);
            record = Current with { Members = directory.Nodes, Meta = metaGroup };
            bool isSame = record.Members.SequenceEqual(Current.Members) && Equals(record.Meta, Current.Meta);
            if (isSame && !_isRecordInDoubt) return;
            writing = RewriteRecord(record, directory);
        }
        await writing;
        NoteRecorded(record);
    }

    /// <summary>Sets <see cref="FormationRecord.FirstNewGroup"/> unless it is already set. Durable on return.</summary>
    public Task RecordFirstNewGroupAsync(uint nextGroup) => ChangeAsync(record => record.FirstNewGroup is not null ? record
        : record with
        {
            FirstNewGroup = nextGroup,
            IsUnfilled = options.Controller?.SelfRepair is not null && !options.Faults.Has(FaultPoint.RestartCountsAsFilled),
        });

    /// <summary>Clears <see cref="FormationRecord.IsUnfilled"/>. Durable on return.</summary>
    public Task RecordFilledAsync() => ChangeAsync(record => record with { IsUnfilled = false });

    private async Task ChangeAsync(Func<FormationRecord, FormationRecord> change)
    {
        ValueTask writing;
        FormationRecord record;
        lock (nodeLock)
        {
            record = change(Current);
            if (record == Current && !_isRecordInDoubt) return;
            writing = RewriteRecord(record, Directory);
        }
        await writing;
        NoteRecorded(record);
    }

    /// <summary>Stops exchanging messages with some nodes, for good. Durable on return.</summary>
    public async Task ExpelAsync(IReadOnlyList<FormationNode> lost)
    {
        ValueTask writing;
        FormationRecord record;
        lock (nodeLock)
        {
            var directory = new NodeDirectory([.. Current.Members.Except(lost)]);
            record = Current with { Members = directory.Nodes, Expelled = [.. Current.Expelled.Union(lost)] };
            writing = RewriteRecord(record, directory);
        }
        await writing;
        NoteRecorded(record);
    }

    /// <summary>Must be called under the lock, so that writes reach the storage in the order of the changes.</summary>
    private ValueTask RewriteRecord(FormationRecord record, NodeDirectory directory)
    {
        _isRecordInDoubt = true;
        ValueTask writing = node.Folders.RewriteAsync(record);
        UseRecord(record, directory);
        return writing;
    }

    private void NoteRecorded(FormationRecord record)
    {
        lock (nodeLock) _isRecordInDoubt &= !ReferenceEquals(_record, record);
    }

    private void UseRecord(FormationRecord record, NodeDirectory directory)
    {
        Links!.Update(directory);
        formation.Update(record);
        _directory = directory;
        _record = record;
        LivenessSender ??= new LivenessSender(
            record.Cluster, new FormationNode(node.Name, node.Storage.StoreId), network, node.NextRandom(),
            node.ReplicaOptions.HeartbeatInterval);
        LivenessSender.Update(directory);
    }
}
