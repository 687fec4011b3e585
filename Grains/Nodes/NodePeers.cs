using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Grains;

/// <summary>
/// Manages the grains of one node's replicas. Activates the grain of every replica that belongs on the node and is not
/// running, and tracks which replicas are still being opened, which may take minutes. Thread-safe.
/// </summary>
internal sealed class NodePeers(SiloNode node, IGrainFactory grains, ILogger logger, CancellationToken stopping)
{
    /// <summary>Thousands of replicas that open at once would keep those that are open from their turns.</summary>
    private const int MostOpening = 128;

    private readonly ConcurrentDictionary<GroupId, int> _activations = new();

    // The replicas that are not open. The value is why the replica could not be opened, or null while it is being
    // opened.
    private readonly ConcurrentDictionary<GroupId, string?> _closed = new();

    /// <summary>The groups whose replicas are being opened now.</summary>
    public IReadOnlyList<GroupId> Opening =>
        [.. _closed.Where(entry => entry.Value is null).Select(entry => entry.Key).Order()];

    /// <summary>Activates the grains of replicas that are not running. Thousands need several calls.</summary>
    public Task ActivateMissingAsync(StoreNode store)
    {
        // Replicas that keep failing must not take the places of the others.
        ILookup<bool, GroupId> haveFailed =
            store.OwnGroups.Where(group => NeedsActivation(store, group)).ToLookup(_closed.ContainsKey);
        return Task.WhenAll(
            haveFailed[false].Take(MostOpening - Opening.Count).Concat(haveFailed[true]).Select(ActivateAsync));
    }

    /// <summary>Activates the grain of one replica.</summary>
    public async Task ActivateAsync(GroupId group)
    {
        // Orleans activates nothing on a silo that shuts down.
        if (node.Options.OutlivesGrains && node.IsLeaving) return;
        try
        {
            await grains.GetGrain<IRaftPeerGrain>(new PeerKey(group, node.Name).ToString()).Start().WaitAsync(stopping);
        }
        // The node's watch loop retries the activation.
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            // Orleans rejects the call if the node has just left this silo. That is part of an ordinary stop.
            stopping.ThrowIfCancellationRequested();
            PeersLog.ActivationFailed(logger, failure, node.Name, group, failure.Message);
        }
    }

    /// <summary>Opens a replica for its grain, however long that takes; see
    /// <see cref="StoreNode.OpenReplicaAsync(GroupId, TaskScheduler, Action{bool})"/>.</summary>
    public async Task<Replica> OpenAsync(GroupId group, TaskScheduler scheduler, Action<bool> setTicking)
    {
        StoreNode store = node.FormedStore
            ?? throw new ReplicaRefusedException($"{node.Name} is not part of a formed cluster yet.");
        _closed[group] = null;
        try
        {
            Replica replica = await store.OpenReplicaAsync(group, scheduler, setTicking);
            int count = _activations.AddOrUpdate(group, 1, static (_, before) => before + 1);
            _closed.TryRemove(group, out _);
            PeersLog.Activated(logger, node.Name, group, replica.Incarnation, count);
            return replica;
        }
        catch (ReplicaRefusedException)
        {
            _closed.TryRemove(group, out _);
            throw;
        }
        catch (Exception failure)
        {
            _closed[group] = failure.Message;
            if (!stopping.IsCancellationRequested)
                PeersLog.ActivationFailed(logger, failure, node.Name, group, failure.Message);
            throw;
        }
    }

    /// <summary>Says why this node has no open replica of a group.</summary>
    public string DescribeMissing(GroupId group) => !_closed.TryGetValue(group, out string? why)
        ? $"{node.Name} has no replica of {group}"
        : why is null ? $"{node.Name} is still opening its replica of {group}"
        : $"{node.Name} could not open its replica of {group}: {why}";

    public PeerInfo Describe(Replica replica) =>
        MessageConverter.ToMessage(replica, _activations.GetValueOrDefault(replica.Group));

    /// <summary>The status of a replica that is not open.</summary>
    public PeerInfo DescribeClosed(GroupId group)
    {
        string role = !_closed.TryGetValue(group, out string? why) ? "missing" : why is null ? "opening" : "failed";
        return new PeerInfo(group.Value, role, Term: 0, Commit: 0, Applied: 0, Leader: null, why, Incarnation: 0,
            _activations.GetValueOrDefault(group), new GroupDescriptor(group, [], [], 0, 0, []).Encode());
    }

    /// <summary>All replicas that belong on the node, open or not.</summary>
    public PeerInfo[] DescribeAll(StoreNode store) =>
    [
        .. store.Replicas.Select(Describe),
        .. store.OwnGroups.Where(group => store.Find(group) is null && _closed.ContainsKey(group)).Select(DescribeClosed),
    ];

    private bool NeedsActivation(StoreNode store, GroupId group) => store.Find(group) is not { } replica
        ? !_closed.TryGetValue(group, out string? why) || why is not null
        : replica.StopReason is not null && !node.IsFailed(replica);
}

internal static partial class PeersLog
{
    [LoggerMessage(50, LogLevel.Debug,
        "{Node}: activated {Group}, incarnation {Incarnation}, activation {Count} since its silo opened it")]
    public static partial void Activated(ILogger logger, NodeName node, GroupId group, ulong incarnation, int count);

    [LoggerMessage(51, LogLevel.Error, "{Node}: could not activate {Group}: {Why}")]
    public static partial void ActivationFailed(ILogger logger, Exception failure, NodeName node, GroupId group,
        string why);

    [LoggerMessage(60, LogLevel.Debug, "{Peer}: activation with incarnation {Incarnation} ends: {Code} {Why}")]
    public static partial void Deactivated(ILogger logger, string peer, ulong incarnation, DeactivationReasonCode code,
        string why);
}
