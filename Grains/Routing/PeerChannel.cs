using System.Collections.Concurrent;
using System.Diagnostics;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>
/// Takes a request to a replica. The rule is a call of the replica's <c>RaftPeerGrain</c>. There are three shortcuts:
/// to a replica on this silo, on a direct link, and to a silo that is leaving. Thread-safe.
/// </summary>
internal sealed class PeerChannel(SiloNodes nodes, NodePlaces places, DirectLinks links, SiloTransportClient transports,
    IGrainFactory grains)
{
    private readonly ConcurrentDictionary<PeerKey, IRaftPeerGrain> _peers = new();
    private readonly AttemptTimer _timer = new(() => nodes.AttemptTimeout, TimeProvider.System);

    // Long polls have their own, because a timer holds the answers of all attempts after its oldest.
    private readonly AttemptTimer _pollTimer = new(() => nodes.AttemptTimeout, TimeProvider.System);

    /// <summary>One attempt. It ends within the silo's attempt timeout, and does not throw.</summary>
    public Task<GroupReply> ExecuteAsync(GroupId group, NodeName node, GroupRequest request) =>
        TryLocalReplica(group, node, request) ?? AskOtherSiloAsync(group, node, request);

    private async Task<GroupReply> AskOtherSiloAsync(GroupId group, NodeName node, GroupRequest request)
    {
        // Orleans would log an error for each call that it cannot place.
        if ((places.Find(node) ?? places.FindLeaving(node)) is not { } silo)
            return GroupReply.Of(GroupReplyStatus.Unavailable, reason: $"{node} is not up");
        // If the replica is not running, nothing was proposed. The call to its grain then opens it, or says why not.
        if (TryDirectLink(group, silo, request) is { } direct
            && await direct is { Status: not GroupReplyStatus.Unavailable } reply) return reply;
        using Activity? hidden = OwnTraffic.Hide();
        OldSiloGuard.Introduce(request.Batch.Span);
        Task<GroupReplyMessage> call = TryLeavingSilo(group, node, request) ?? CallPeerGrain(group, node, request);
        await call.WaitAsync(nodes.AttemptTimeout).Ended();
        return call.IsCompletedSuccessfully ? MessageConverter.ToReply(await call) : GroupReply.Of(GroupReplyStatus.Unknown);
    }

    private AttemptTimer TimerFor(GroupRequest request) => request.IsLongPoll ? _pollTimer : _timer;

    private Task<GroupReplyMessage> CallPeerGrain(GroupId group, NodeName node, GroupRequest request) =>
        _peers.GetOrAdd(new PeerKey(group, node), static (key, grains) => grains.GetGrain<IRaftPeerGrain>(key.ToString()), grains)
            .Execute(request.WireKind, Payload.Of(request.Batch));

    /// <summary>A shortcut: a replica on this silo takes a plain call.</summary>
    private Task<GroupReply>? TryLocalReplica(GroupId group, NodeName node, GroupRequest request) =>
        !nodes.Options.TakesShortcuts || nodes.Find(node) is not { } here ? null
        : here.Store?.Find(group) is { } replica
            ? replica.ExecuteAsync(request, TimerFor(request))
            : Task.FromResult(GroupReply.Of(GroupReplyStatus.Unavailable, reason: here.Peers.DescribeMissing(group)));

    /// <summary>A shortcut: a link that works carries the request past Orleans' messages.</summary>
    private Task<GroupReply>? TryDirectLink(GroupId group, SiloAddress silo, GroupRequest request) =>
        nodes.Options.TakesShortcuts ? links.Find(silo)?.TryAsk(group, request, TimerFor(request)) : null;

    /// <summary>A shortcut: a silo that shuts down has no grains any more, but its replicas still serve.</summary>
    private Task<GroupReplyMessage>? TryLeavingSilo(GroupId group, NodeName node, GroupRequest request) =>
        nodes.Options.TakesShortcuts && places.FindLeaving(node) is { } silo
            ? transports.Of(silo).Execute(group.Value, request.WireKind, request.Batch.ToArray())
            : null;
}
