using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>Stores the first state of a revived group. One atomic write replaces the replica's snapshot, log and term,
/// so a crash leaves either the old copy or the revived group.</summary>
internal sealed class ReplicaRewrite : IPersistenceObserver
{
    private volatile Exception? _failure;

    /// <param name="state">The copy's state, which this call changes.</param>
    /// <exception cref="IOException">The state could not be stored.</exception>
    public static async Task RunAsync(
        INodeStorage node, ReplicaId id, GroupState state, Revival revival, RecoveryOrder order)
    {
        if (revival.Group == GroupId.Meta) Apply(state, order.Rows);
        IReplicaStorage storage = await node.OpenReplicaAsync(revival.Group, id);
        RaftState stored = storage.Recovered.State;
        var last = new EntryId(new Term(order.Counter), stored.Snapshot.Index + (ulong)(stored.Entries.Length + 1));
        // Every other replica that the group ever had counts as removed.
        var group = new GroupDescriptor(revival.Group, revival.Start, revival.End, order.Counter, order.Counter,
            [new ReplicaPlacement(id, revival.Node)])
        {
            HighestReplica = new ReplicaId(order.Counter),
        };
        if (revival.DamagedKey is { } damaged) state.Rows.Remove(ColumnFamily.Default, damaged);
        state.Recover(group, last, order.LastVersion);
        if (revival.Group != GroupId.Meta) RestoreRow.End(state, revival.Copy?.Restore, order);
        using GroupStateSnapshot revived = state.Snapshot();
        SnapshotFile file = await SnapshotFiles.WriteAsync(storage, revived, last, state.Rows.OnDisk);

        var observer = new ReplicaRewrite();
        var hardState = new HardState(last.Term, ReplicaId.None, last.Index);
        storage.Submit(new PersistRequest(1, hardState, last, default), observer);
        // Wait for the write above by reopening the replica: storage finishes earlier writes before it opens a replica.
        // Waiting for the observer's callback instead could hang, because it may never be called if the node stops.
        if ((await node.OpenReplicaAsync(revival.Group, id)).Recovered.Snapshot != file)
            throw new IOException(observer._failure?.Message
                ?? $"The recovered state of {revival.Group} was not saved, because its replica was reopened.");
    }

    void IPersistenceObserver.Persisted(ulong number) { }

    void IPersistenceObserver.StorageFailed(Exception failure) => _failure = failure;

    private static void Apply(GroupState meta, IReadOnlyList<MetaRow> rows)
    {
        var commands = new CommandBatchWriter();
        foreach (MetaRow row in rows) commands.AddUnsessioned(Operation.Batch([row.ToWrite()]));
        EntryId last = meta.LastApplied;
        meta.Apply(new LogEntry(last.Term, last.Index.Next(), EntryKind.Command, commands.ToArray()), answers: null);
    }
}
