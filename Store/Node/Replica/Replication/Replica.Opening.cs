using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <content>Opens a replica from its storage.</content>
internal sealed partial class Replica
{
    /// <summary>
    /// Whether this split-off replica has a log but still waits for its first state from the parent replica on this
    /// node. Until then it does nothing.
    /// </summary>
    internal bool AwaitsBase { get; private init; }

    /// <summary>
    /// Opens the replica's storage, which fences any older instance, and rebuilds the state from the snapshot and the
    /// log. The replica becomes active at its first tick.
    /// </summary>
    /// <exception cref="ReplicaRefusedException">The replica was removed from this node.</exception>
    internal static async Task<Replica> OpenAsync(IReplicaHost host, OwnReplica own, TaskScheduler scheduler)
    {
        IReplicaStorage storage = await host.Storage.OpenReplicaAsync(own.Group, own.Id);
        // A split may have supplied this replica's initial state while the storage was being opened.
        own = host.FindOwn(own.Group) is { } present && present.Id == own.Id ? present : own;
        GroupState? state = null;
        try
        {
            state = await MakeStateAsync(host, own, storage);
            return Start(host, own, storage, state, scheduler, isDamaged: false);
        }
        catch (CorruptionException damage) when (EngineDamage.IsIn(damage))
        {
            // Open it as a replica that has failed, so that its group can remove and replace it.
            state?.Dispose();
            state = host.States.Create(GroupDescriptor.Unknown(own.Group), host.LimitsOf(own.Group));
            Replica failed = Start(host, own, storage, state, scheduler, isDamaged: true);
            failed.Fail(damage);
            return failed;
        }
        catch
        {
            state?.Dispose();
            throw;
        }
    }

    private static Replica Start(IReplicaHost host, OwnReplica own, IReplicaStorage storage, GroupState state,
        TaskScheduler scheduler, bool isDamaged)
    {
        if (storage.Recovered.Snapshot is not null) host.ForgetBase(own.Group);
        var options = new RaftOptions
        {
            Id = own.Id,
            Seed = host.NextRandom(),
            BootNonce = host.NextRandom(),
            ElectionTimeout = host.ReplicaOptions.ElectionTimeout,
            HeartbeatInterval = host.ReplicaOptions.HeartbeatInterval,
            LeaseDriftMargin = host.ReplicaOptions.ElectionTimeout / 10,
            MaxInFlightBytes = host.ReplicaOptions.MaxInFlightBytes,
            Faults = host.Faults,
        };
        RaftState recovered = storage.Recovered.State with { Configuration = state.Descriptor.ToConfiguration() };
        if (state.LastApplied.Index > recovered.Snapshot.Index) recovered = SkipApplied(recovered, state, own.Group);
        // The log continues from a state that is missing, so this instance never runs its core.
        bool awaitsBase = isDamaged || (state.Descriptor.IsUnknown && !recovered.Entries.IsEmpty);
        if (awaitsBase) recovered = RaftState.Empty;
        var core = new RaftNode(options, recovered, host.Now);
        bool isSplitOff = own.Base is not null && storage.Recovered.Snapshot is null;
        var replica = new Replica(host, storage, core, state, scheduler, isSplitOff) { AwaitsBase = awaitsBase };
        if (isSplitOff && own.Base!.Changes is { } changes)
        {
            replica._changes.Restart(changes);
            // The base lives until its rows are copied, and its changes would count twice meanwhile. If the replica is
            // opened again in that time, watchers that are behind the split begin again.
            own.Base.Changes = null;
            changes.Dispose();
        }
        if (isSplitOff) replica.Maintenance.InheritChanges(own.Base!);
        if (FirstCampaigns.TimeFor(host, own, storage.Recovered) is { } time)
            replica._campaigns.Expect(time, host.ReplicaOptions.HeartbeatInterval);
        return replica;
    }

    /// <summary>Drops the entries that rows on disk already hold, after a crash before the log was cut.</summary>
    private static RaftState SkipApplied(RaftState recovered, GroupState state, GroupId group)
    {
        ulong count = state.LastApplied.Index.Value - recovered.Snapshot.Index.Value;
        if (count > (ulong)recovered.Entries.Length || recovered.Entries.Span[(int)count - 1].Id != state.LastApplied)
            throw EngineDamage.Found($"the rows of {group} end at {state.LastApplied}, which is not in its log");
        return recovered with { Snapshot = state.LastApplied, Entries = recovered.Entries[(int)count..] };
    }

    private static async Task<GroupState> MakeStateAsync(IReplicaHost host, OwnReplica own, IReplicaStorage storage)
    {
        // If the node has released the first state, this replica was removed or opened again, and will not run.
        if (own.Base is { } start
            && (storage.Recovered.Snapshot is null || host.Faults.Has(FaultPoint.SplitReplayResetsChild))
            && host.ForkBase(start) is { } forked)
            return forked;
        StoreLimits limits = host.LimitsOf(own.Group);
        return storage.Recovered.Snapshot is { } file
            ? await host.States.OpenAsync(storage, file, limits)
            : host.States.Create(own.Start ?? GroupDescriptor.Unknown(own.Group), limits);
    }
}
