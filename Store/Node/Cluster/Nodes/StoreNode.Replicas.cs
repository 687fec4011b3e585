using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <content>Creates, opens and removes the replicas that belong on this node.</content>
internal sealed partial class StoreNode
{
    /// <summary>
    /// The groups whose replicas the host should open on this node; empty until <see cref="Formed"/> completes.
    /// <see cref="StoreNodeOptions.ReplicaWanted"/> is called for each new one.
    /// </summary>
    public IReadOnlyList<GroupId> OwnGroups => Folders.Refusal is null ? _replicas.Groups : [];

    /// <summary>The open replicas, including those that have stopped.</summary>
    public IReadOnlyList<Replica> Replicas => _replicas.Open;

    /// <summary>The number of messages dropped because their replica had been removed from this node.</summary>
    public long LateMessages => _intake.Late;

    /// <summary>Opens this node's replica of a group. An instance opened before is fenced and can do nothing any
    /// more.</summary>
    /// <param name="scheduler">The scheduler for the replica's turns.</param>
    /// <exception cref="ReplicaRefusedException">The group has no replica on this node, or not any more.</exception>
    public Task<Replica> OpenReplicaAsync(GroupId group, TaskScheduler scheduler) =>
        OpenReplicaAsync(group, scheduler, setTicking: null);

    /// <summary>
    /// Opens a replica that the host, rather than this node, ticks by calling <see cref="Replica.Tick"/>.
    /// </summary>
    /// <param name="scheduler">The scheduler for the replica's turns.</param>
    /// <param name="setTicking">
    /// Called with true when the replica starts to need ticks, and with false when it no longer does. It runs on the
    /// scheduler or within this method, under the node's lock, and must not wait. If null, this node ticks the replica.
    /// </param>
    /// <exception cref="ReplicaRefusedException">The group has no replica on this node, or not any more.</exception>
    public async Task<Replica> OpenReplicaAsync(GroupId group, TaskScheduler scheduler, Action<bool>? setTicking)
    {
        while (true)
        {
            OwnReplica own = FindOwn(group) ?? throw new ReplicaRefusedException($"{Name} has no replica of {group}.");
            Replica replica = await _replicas.OpenAsync(own, scheduler);
            replica.Silence.SetTicking = setTicking;
            bool isAdopted = Adopt(replica);
            // The replica may have opened while the node was stopping all others.
            if (Folders.Refusal is { } refusal)
            {
                replica.Stop(refusal);
                throw new ReplicaRefusedException(refusal);
            }
            if (!isAdopted) continue;
            // Callers wait for a split-off group's election, so begin it now instead of at the host's first tick.
            if (own.IsBesideLeader) replica.Tick();
            return replica;
        }
    }

    /// <summary>
    /// Opens this node's replica of a group, or returns null if it was removed meanwhile and not replaced. For hosts
    /// that act on an earlier notification.
    /// </summary>
    public async Task<Replica?> OpenReplicaUnlessRemovedAsync(GroupId group, TaskScheduler scheduler)
    {
        while (FindOwn(group) is { } own)
        {
            try
            {
                return await OpenReplicaAsync(group, scheduler);
            }
            catch (ReplicaRefusedException) when (FindOwn(group)?.Id != own.Id)
            {
                // Try again, because a newer replica of the group may have replaced the removed one.
            }
        }
        return null;
    }

    /// <summary>The replica of a group open here, or null.</summary>
    public Replica? Find(GroupId group) => _replicas.FindOpen(group);

    /// <summary>
    /// Deletes a replica that its group has removed: stops it, deletes its data and bars its id from this node for
    /// good. Durable on return, and safe to repeat. A later replica of the group is not affected.
    /// </summary>
    /// <exception cref="FencedException">
    /// The node stopped meanwhile. The outcome is unknown until it restarts.
    /// </exception>
    public Task RetireReplicaAsync(GroupId group, ReplicaId replica) => _replicas.RetireAsync(group, replica);

    /// <summary>Runs <see cref="RetireReplicaAsync"/> in the background.</summary>
    internal void Retire(GroupId group, ReplicaId replica) => _ = Task.Factory.StartNew(
        () => RetireAndLogAsync(group, replica), CancellationToken.None, TaskCreationOptions.DenyChildAttach,
        _options.Scheduler);

    internal OwnReplica? FindOwn(GroupId group) => _replicas.FindOwn(group);

    internal Task RuleOutEarlierReplicasAsync(
        IReadOnlyList<GroupDescriptor> groups, IReadOnlyList<MergedGroup> merged, uint nextGroup) =>
        _replicas.RuleOutEarlierReplicasAsync(groups, merged, nextGroup);

    internal bool MayVoteFromNothing(GroupId group) => _replicas.MayVoteFromNothing(group);

    internal void Create(GroupId group, ReplicaId replica) => _replicas.Create(group, replica);

    internal void KeepUntilOpen(EarlyPreVote early) => _replicas.KeepUntilOpen(early);

    internal void StartSplitOffReplica(ReplicaId id, GroupStateSnapshot start, bool isBesideLeader) =>
        _replicas.StartSplitOffReplica(id, start, isBesideLeader);

    internal bool Adopt(Replica replica) => _replicas.Adopt(replica);

    private async Task RetireAndLogAsync(GroupId group, ReplicaId replica)
    {
        try
        {
            await RetireReplicaAsync(group, replica);
        }
        // A storage failure is reported elsewhere. A stopping node gets the order again after its restart.
        catch (Exception failure) when (failure is IOException or FencedException)
        {
            ReplicasLog.NotRetired(Logger, failure, Name, group, replica, failure.Message);
        }
    }

    private void StopReplicas(string reason)
    {
        foreach (Replica replica in Replicas) replica.Stop(reason);
    }
}

internal static partial class ReplicasLog
{
    [LoggerMessage(46, LogLevel.Debug, "{Node}: {Group} has a new replica here, {Replica}")]
    public static partial void Created(ILogger logger, NodeName node, GroupId group, ReplicaId replica);

    [LoggerMessage(47, LogLevel.Warning, "{Node}: {Group} {Replica} is not removed yet: {Reason}")]
    public static partial void NotRetired(ILogger logger, Exception failure, NodeName node, GroupId group,
        ReplicaId replica, string reason);

    [LoggerMessage(48, LogLevel.Debug, "{Node}: {Group} {Replica} was created by a split: {Descriptor}")]
    public static partial void Begins(ILogger logger, NodeName node, GroupId group, ReplicaId replica,
        GroupDescriptor descriptor);
}
