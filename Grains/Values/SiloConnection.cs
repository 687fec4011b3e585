using System.Collections.Concurrent;
using System.Diagnostics;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>Reaches the store from inside a silo: a replica on this silo by a plain call, and one on another silo by the
/// direct link or a grain call.</summary>
internal sealed class SiloConnection(SiloNodes nodes, SiloRoutes known, IGrainFactory grains) : IStoreConnection
{
    private readonly ConcurrentDictionary<PeerKey, IRaftPeerGrain> _peers = new();
    private readonly Lock _lock = new();
    private volatile RouteTable? _routes;

    // The ranges that the silo knew when the routes were last updated.
    private volatile RangeMap? _seen;

    /// <summary>True, because most groups are led by other silos.</summary>
    public bool IsRemote => true;

    /// <summary>Whether requests pass although the silo holds them back, as those of a restore must.</summary>
    public bool IsForRestore { get; init; }

    public ValueTask<StoreRoutes?> GetRoutesAsync() => ValueTask.FromResult(Refresh()?.Routes);

    public async Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
    {
        if (StoreNode.FindRecoverRequest(request) is { } recover) return await nodes.RecoverAsync(recover);
        SiloGate gate = nodes.Options.Gate;
        if (gate.WhyHeldBack is { } why && request.Kind != RequestKind.Administer && !IsForRestore)
            return GroupReply.Of(GroupReplyStatus.Unavailable, reason: why);
        if (gate.WhyClosed is { } closed && !IsForRestore && !IsOfOperator(request))
            return GroupReply.Of(GroupReplyStatus.Unavailable, reason: closed);
        // Lease reads are unsafe with slots: a slot finds out that another silo has taken it over only when it accesses
        // its storage.
        if (nodes.Options.Slots is not null && request.Kind == RequestKind.LeaseRead)
            request = request with { Kind = RequestKind.LinearizableRead };
        // Refresh the routes in two cases. The meta group is not in the range map, so its location must come from a
        // node. And a silo that has no replica of a group learns of the group's splits and merges only through the
        // ranges that its own nodes, or another silo's nodes, report.
        RouteTable? current = group == GroupId.Meta || !ReferenceEquals(_seen, known.Known?.Ranges)
            ? Refresh()
            : _routes;
        if (current is not { } routes
            || (ActivityQuestion.FindNode(request) ?? Choose(routes, group, request.Kind)) is not { } asked)
            return GroupReply.Of(GroupReplyStatus.Unavailable);
        GroupReply reply = await AskAsync(routes, group, asked, request);
        // The reply names the leader, and nothing was proposed: the leader can be asked at once.
        return reply.IsRedirect && reply.LeaderHint is { } leader && leader != asked
            ? await AskAsync(routes, group, leader, request)
            : reply;
    }

    /// <summary>An operator can still take a backup, and read and write the records of backups.</summary>
    private bool IsOfOperator(GroupRequest request) => request.Kind is RequestKind.Administer or RequestKind.Maintain
        || (Refresh()?.Routes.Limits is { } limits && request.Kind switch
        {
            RequestKind.Write or RequestKind.WriteFromReserve => StoreRecords.AreAllWritten(request.Batch.Span, limits),
            RequestKind.LinearizableRead or RequestKind.LeaseRead or RequestKind.StaleRead => StoreRecords.AreAllRead(request.Batch.Span, limits),
            _ => false,
        });

    /// <summary>A replica on this silo hears from its leader ten times a second, so it knows best which node to
    /// ask.</summary>
    private NodeName? Choose(RouteTable routes, GroupId group, RequestKind kind)
    {
        if (nodes.FindReplica(group) is { } here)
        {
            if (kind == RequestKind.StaleRead) return here.Node;
            if (here.Replica.Leader is { } leader) return leader;
        }
        return routes.Leaders.Pick(group);
    }

    private async Task<GroupReply> AskAsync(RouteTable routes, GroupId group, NodeName node, GroupRequest request)
    {
        GroupReply reply = nodes.Find(node) is not { } here ? await AskPeerAsync(group, node, request)
            : here.Store?.Find(group) is { } replica
            ? await Attempt.WithinAsync(replica.ExecuteAsync(request), nodes.AttemptTimeout, TimeProvider.System)
            : GroupReply.Of(GroupReplyStatus.Unavailable, reason: here.Peers.DescribeMissing(group));
        routes.Leaders.Learn(group, node, reply);
        return reply;
    }

    private async Task<GroupReply> AskPeerAsync(GroupId group, NodeName node, GroupRequest request)
    {
        // Orleans would log an error for each call that it cannot place.
        if (nodes.Network.IsAway(node)) return GroupReply.Of(GroupReplyStatus.Unavailable, reason: $"{node} is not up");
        // If the replica is not running, nothing was proposed. The call to its grain then opens it, or says why not.
        if (nodes.Network.AskDirectly(node, group, request, nodes.AttemptTimeout) is { } direct
            && await direct is { Status: not GroupReplyStatus.Unavailable } reply) return reply;
        IRaftPeerGrain peer = _peers.GetOrAdd(new PeerKey(group, node), static (key, grains) =>
            grains.GetGrain<IRaftPeerGrain>(key.ToString()), grains);
        using Activity? hidden = OwnTraffic.Hide();
        OldSiloGuard.Introduce(request.Batch.Span);
        Task<GroupReplyMessage> call = nodes.Network.AskLeaving(node, group, request)
            ?? peer.Execute((byte)request.Kind, Payload.Of(request.Batch));
        // This wait does not throw; the call's outcome is checked below.
        await ((Task)call).WaitAsync(nodes.AttemptTimeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return call.IsCompletedSuccessfully
            ? MessageConverter.ToReply(await call)
            : GroupReply.Of(GroupReplyStatus.Unknown);
    }

    /// <summary>Brings the routes up to date; null while nothing is known of the cluster.</summary>
    private RouteTable? Refresh()
    {
        if (known.Known is not { } news) return _routes;
        RouteTable routes;
        lock (_lock) routes = _routes ??= new RouteTable(news.Ranges, news.Formation.Limits);
        routes.Update(news.Ranges);
        if (news.MetaGroup is { } meta) routes.Leaders.Update(meta);
        _seen = news.Ranges;
        return routes;
    }
}
