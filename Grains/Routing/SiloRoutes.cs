using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>
/// This silo's view of the cluster and of where groups are. It comes from a local node or, if there is none, from
/// another silo. Each version is encoded once and then reused in replies to clients and other silos.
/// </summary>
internal sealed class SiloRoutes(SiloNodes nodes)
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(3);
    private static readonly RoutesMessage None = new([], null, Guid.Empty);

    private readonly Lock _lock = new();
    private (RangeMap Ranges, RoutesMessage Message)? _encoded;
    private volatile StoreKnowledge? _learned;
    private volatile Told? _told;

    /// <summary>Names the groups that lack a replica, and what the cluster waits for; null if none does.</summary>
    public string? WhyNotRedundant => nodes.FormedStore is { } store ? store.WhyNotRedundant
        : _told is not { } told ? null
        : TimeProvider.System.GetElapsedTime(told.At) > 3 * WaitLimit ? "no silo that holds the store answers"
        : told.WhyNotRedundant;

    /// <summary>Null while this silo does not know of a formed cluster.</summary>
    public StoreKnowledge? Known => nodes.FormedStore is { } store ? StoreKnowledge.Of(store) : _learned;

    /// <summary>
    /// The routes for clients. Their <c>Limits</c> are null until this silo knows of a formed cluster.
    /// </summary>
    public RoutesMessage Current => Known is { } known ? Encode(known) : None;

    /// <summary>
    /// Waits for routes that differ from <paramref name="seen"/>; null if they do not change within a few seconds.
    /// </summary>
    public async Task<RoutesMessage?> NextAsync(Guid seen)
    {
        if (Known is { } known && Encode(known) is var message && message.Version != seen) return message;
        Task news = nodes.FormedStore is { } store && Known is { } now
            ? store.WaitForRangesAsync(now.Ranges)
            : Task.Delay(Timeout.InfiniteTimeSpan);
        await news.WaitAsync(WaitLimit)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return Known is { } next && Encode(next) is var encoded && encoded.Version != seen ? encoded : null;
    }

    /// <summary>Answers a silo that has no node; see <see cref="ISiloTransport.WaitForKnowledge"/>.</summary>
    public async Task<StoreKnowledgeMessage?> NextKnowledgeAsync(Guid seen)
    {
        // Only a silo whose node is a member answers. The others learn no news, and would pass old routes around.
        if (nodes.FormedStore is not { IsDismissed: false }) return null;
        await NextAsync(seen);
        return nodes.FormedStore is { } store && StoreKnowledge.Of(store) is var known
            ? new StoreKnowledgeMessage(known.Formation.Encode(), known.MetaGroup?.Encode(), Encode(known))
            {
                WhyNotRedundant = store.WhyNotRedundant,
            }
            : null;
    }

    /// <summary>Stores the cluster's record and ranges that another silo has sent.</summary>
    /// <param name="hasNewRanges">If false, the ranges keep their identity, so that no client is told of them.</param>
    public void Learn(StoreKnowledgeMessage message, bool hasNewRanges)
    {
        StoreKnowledge news = StoreKnowledge.From(message);
        _learned = hasNewRanges || _learned is not { } old ? news : news with { Ranges = old.Ranges };
        _told = new Told(message.WhyNotRedundant, TimeProvider.System.GetTimestamp());
    }

    /// <summary>Returns the same message until the groups' ranges change.</summary>
    private RoutesMessage Encode(StoreKnowledge known)
    {
        lock (_lock)
        {
            if (_encoded is not { } encoded || !ReferenceEquals(encoded.Ranges, known.Ranges))
            {
                byte[][] groups = [.. known.Ranges.Groups.Select(group => group.Encode())];
                _encoded = encoded = (known.Ranges,
                    new RoutesMessage(groups, known.Formation.Limits.Encode(), Guid.NewGuid())
                    {
                        Level = known.Ranges.Level,
                        Cluster = known.Formation.Cluster.Value,
                    });
            }
            return encoded.Message;
        }
    }

    private sealed record Told(string? WhyNotRedundant, long At);
}

/// <summary>A silo's view of the cluster at one moment.</summary>
internal sealed record StoreKnowledge(FormationRecord Formation, RangeMap Ranges, GroupDescriptor? MetaGroup)
{
    public static StoreKnowledge Of(StoreNode store) => new(store.Formation, store.Ranges, store.KnownMetaGroup);

    public static StoreKnowledge From(StoreKnowledgeMessage message) => new(FormationRecord.Decode(message.Formation),
        new RangeMap([.. message.Routes.Groups.Select(group => GroupDescriptor.Decode(group))])
        {
            Level = message.Routes.Level,
        },
        message.MetaGroup is { } meta ? GroupDescriptor.Decode(meta) : null);
}
