using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Grains;

/// <summary>
/// The silo's one map from keys to groups, and from groups to their leaders. It learns from a node on this silo or,
/// without one, from another silo, and from the replicas' replies. Clients reach it through <c>RouterGrain</c>. The
/// silo calls it directly, because a grain call for each request would cost speed. Thread-safe.
/// </summary>
internal sealed class Router(SiloNodes nodes, PeerChannel peers, CallFilters filters)
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);
    private static readonly RoutesMessage None = new([], null, Guid.Empty);

    private readonly Lock _lock = new();
    private volatile View? _view;
    private volatile Told? _told;

    /// <summary>Which group owns which keys. The silo's clients look keys up here, and add what replies teach them.</summary>
    public KnownRoutes Map { get; } = new();

    /// <summary>The cluster's record; null while this silo does not know of a formed cluster.</summary>
    public FormationRecord? Formation => nodes.FormedStore?.Formation ?? _told?.Formation;

    /// <summary>The latest routes; null while this silo does not know of a formed cluster.</summary>
    public StoreRoutes? Routes => Refresh() is null ? null : Map.Current;

    /// <summary>The routes for clients. Their <c>Limits</c> are null until this silo knows of a formed cluster.</summary>
    public RoutesMessage Message => Refresh()?.Messages.Value is var (plain, batched) ? filters.Exist ? plain : batched : None;

    /// <summary>Whether this silo has no node, and the silos that have one no longer answer it.</summary>
    public bool IsAbandoned => nodes.FormedStore is null && _told is { IsOutdated: true };

    /// <summary>Names the groups that lack a replica, and what the cluster waits for; null if none does.</summary>
    public string? WhyNotRedundant => nodes.FormedStore is { } store ? store.WhyNotRedundant
        : IsAbandoned ? "no silo that holds the store answers"
        : _told?.WhyNotRedundant;

    /// <summary>One attempt to have a request executed by the group's leader.</summary>
    public async Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
    {
        if (Refresh()?.Leaders is not { } leaders) return GroupReply.Of(GroupReplyStatus.Unavailable);
        // The meta group owns no keys, so it is not in the map.
        if (group == GroupId.Meta && (nodes.FormedStore?.KnownMetaGroup ?? _told?.MetaGroup) is { } meta)
            leaders.Update(meta);
        if ((ActivityQuestion.FindNode(request) ?? Choose(leaders, group, request.Kind)) is not { } asked)
            return GroupReply.Of(GroupReplyStatus.Unavailable);
        // Only the leader answers a write. A follower here could see the commit two hops sooner, but the leader would
        // then serve reads that lack an acknowledged write, unless every read waited for the writes under way.
        GroupReply reply = await peers.ExecuteAsync(group, asked, request);
        leaders.Learn(group, asked, reply);
        if (!reply.IsRedirect || reply.LeaderHint is not { } leader || leader == asked) return reply;
        // The reply names the leader, and nothing was proposed: the leader can be asked at once.
        reply = await peers.ExecuteAsync(group, leader, request);
        leaders.Learn(group, leader, reply);
        return reply;
    }

    /// <summary>Asks any replica of a group for its leader, with an empty stale read; null if that knows none.</summary>
    public async ValueTask<NodeName?> FindLeaderAsync(GroupId group) => nodes.FindReplica(group) is { } here
        ? here.Replica.Leader
        : (await ExecuteAsync(group, new GroupRequest(RequestKind.StaleRead, new ReadBatchWriter().ToArray()))).LeaderHint;

    /// <summary>Waits for routes that differ from <paramref name="seen"/>; null after a few seconds without any.</summary>
    public async Task<RoutesMessage?> NextAsync(Guid seen)
    {
        Task news = nodes.FormedStore is { } store ? store.WaitForRangesAsync(store.Ranges) : Task.Delay(WaitLimit);
        if (!IsNews(Message)) await news.WaitAsync(WaitLimit).Ended();
        return Message is var message && IsNews(message) ? message : null;

        bool IsNews(RoutesMessage routes) => routes.Limits is not null && routes.Version != seen;
    }

    /// <summary>Answers a silo that has no node; see <see cref="ISiloTransport.WaitForKnowledge"/>.</summary>
    public async Task<StoreKnowledgeMessage?> NextKnowledgeAsync(Guid seen)
    {
        // Only a silo whose node is a member answers. The others learn no news, and would pass old routes around.
        if (nodes.FormedStore is not { IsDismissed: false }) return null;
        await NextAsync(seen);
        return nodes.FormedStore is { } store
            ? new(store.Formation.Encode(), store.KnownMetaGroup?.Encode(), Message) { WhyNotRedundant = store.WhyNotRedundant }
            : null;
    }

    /// <summary>Learns from other silos whenever this one has no node, until it is cancelled.</summary>
    /// <param name="findSilos">Returns the silos that may have a node.</param>
    /// <param name="learned">Called after each answer.</param>
    public async Task FollowAsync(Func<IReadOnlyList<SiloAddress>> findSilos, Action learned, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            // The silos that ask should not all choose the same one.
            foreach (SiloAddress silo in findSilos().Shuffle()) await FollowAsync(silo, learned, stopping);
            await Task.Delay(RetryPause, stopping).Ended();
        }
    }

    /// <summary>Stays with one silo while it answers, because each silo numbers the versions of its routes itself.</summary>
    private async Task FollowAsync(SiloAddress silo, Action learned, CancellationToken stopping)
    {
        Guid seen = Guid.Empty;
        while (nodes.FormedStore is null && !stopping.IsCancellationRequested)
        {
            Task<StoreKnowledgeMessage?> call = nodes.Network.WaitForKnowledgeAsync(silo, seen);
            await call.WaitAsync(stopping).Ended();
            if (!call.IsCompletedSuccessfully || await call is not { } message) return;
            _told = new Told(message);
            seen = message.Routes.Version;
            learned();
        }
    }

    /// <summary>A replica on this silo hears from its leader ten times a second, so it knows best which node to ask.</summary>
    private NodeName? Choose(LeaderRouter leaders, GroupId group, RequestKind kind) => nodes.FindReplica(group) is { } here
        ? kind == RequestKind.StaleRead ? here.Node : here.Replica.Leader ?? leaders.Pick(group)
        : leaders.Pick(group);

    /// <summary>Adds the latest ranges to the map; null while nothing is known of the cluster.</summary>
    private View? Refresh()
    {
        (StoreNode? store, Told? told, View? view) = (nodes.FormedStore, _told, _view);
        if ((store?.Ranges ?? told?.Ranges) is not { } news) return view;
        if (view is not null && view.News == news && view.Ranges == Map.Current!.Ranges) return view;
        FormationRecord formation = store?.Formation ?? told!.Formation;
        Guid cluster = formation.Cluster.Value;
        lock (_lock)
        {
            // With the cluster's id, the map and its clients notice a new store. Only a silo without data can outlive the old
            // one, and the id costs each write a few bytes (KvClient.FirstNumber).
            RangeMap ranges = Map.Adopt(new(news, formation.Limits) { Cluster = nodes.Options.StoresData ? Guid.Empty : cluster }).Ranges;
            view = _view?.Cluster == cluster ? _view : null;
            if (view?.Ranges == ranges) return _view = view with { News = news };
            LeaderRouter leaders = view?.Leaders ?? new([]);
            foreach (GroupDescriptor group in ranges.Groups) leaders.Update(group);
            return _view = new View(cluster, news, ranges, leaders, new(() => Encode(ranges, formation)));
        }
    }

    /// <summary>The two messages have different versions, so that clients learn when a silo gets or loses a call filter.</summary>
    private (RoutesMessage Plain, RoutesMessage Batched) Encode(RangeMap ranges, FormationRecord formation)
    {
        var plain = new RoutesMessage([.. ranges.Groups.Select(group => group.Encode())], formation.Limits.Encode(), Guid.NewGuid())
        {
            Level = ranges.Level,
            Cluster = formation.Cluster.Value,
        };
        return (plain, plain with { Version = Guid.NewGuid(), BatchedCallTimeout = nodes.Options.Client.BoundedTimeout });
    }

    /// <summary>What the router derives from one version of the map.</summary>
    /// <param name="News">The ranges that a node had when they were last added to the map.</param>
    /// <param name="Ranges">The map's ranges, which may know more.</param>
    /// <param name="Messages">Are encoded once, for all clients and silos that ask.</param>
    private sealed record View(Guid Cluster, RangeMap News, RangeMap Ranges, LeaderRouter Leaders,
        Lazy<(RoutesMessage Plain, RoutesMessage Batched)> Messages);

    /// <summary>What another silo has told this one.</summary>
    private sealed class Told(StoreKnowledgeMessage message)
    {
        private readonly long _at = TimeProvider.System.GetTimestamp();

        public FormationRecord Formation { get; } = FormationRecord.Decode(message.Formation);

        public GroupDescriptor? MetaGroup { get; } = message.MetaGroup is { } meta ? GroupDescriptor.Decode(meta) : null;

        public RangeMap Ranges { get; } =
            new([.. message.Routes.Groups.Select(group => GroupDescriptor.Decode(group))]) { Level = message.Routes.Level };

        public string? WhyNotRedundant { get; } = message.WhyNotRedundant;

        public bool IsOutdated => TimeProvider.System.GetElapsedTime(_at) > 3 * WaitLimit;
    }
}
