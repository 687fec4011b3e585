using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// One connection's knowledge of the groups' locations and leaders. Older information never replaces newer. Any thread
/// may call it.
/// </summary>
internal sealed class RouteTable
{
    private readonly Lock _lock = new();
    private volatile StoreRoutes _routes;

    public RouteTable(RangeMap ranges, StoreLimits limits)
    {
        _routes = new StoreRoutes(ranges, limits);
        Leaders = new LeaderRouter(ranges.Groups);
    }

    public StoreRoutes Routes => _routes;

    public LeaderRouter Leaders { get; }

    /// <summary>Adopts any newer routes that a node knows.</summary>
    public void Update(StoreNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (!node.Formed.IsCompletedSuccessfully) return;
        Update(node.Ranges);
        if (node.KnownMetaGroup is { } meta) Leaders.Update(meta);
    }

    /// <summary>Adopts the newer parts of a map.</summary>
    public void Update(RangeMap news)
    {
        lock (_lock)
        {
            StoreRoutes known = _routes;
            RangeMap ranges = known.Ranges.With(news);
            if (ranges == known.Ranges) return;
            _routes = known with { Ranges = ranges };
            foreach (GroupDescriptor group in ranges.Groups) Leaders.Update(group);
        }
    }
}
