using Orleans.Raft.Seeds;
using Orleans.Raft.Server;

namespace Orleans.Hosting;

/// <summary>
/// Answers a platform's probes. Each answer is null if the probe succeeds, or else the reason. This service may be
/// resolved and called before the host starts, so it also answers while the start waits for other silos.
/// </summary>
public sealed class OrleansRaftHealth
{
    private readonly SeedGroup? _seeds;
    private readonly SeedList? _list;
    private volatile StoreProgress? _store;
    private volatile bool _hasCaughtUp;

    internal OrleansRaftHealth(SeedGroup? seeds, SeedList? list)
    {
        _seeds = seeds;
        _list = list;
    }

    /// <summary>Why the silo cannot work again until it is restarted.</summary>
    public string? WhyNotLive => _seeds?.Failure ?? _store?.Nodes.WhyNotLive;

    /// <summary>Why clients should go elsewhere: the silo starts or stops, or a replica has no leader.</summary>
    public string? WhyNotReady =>
        _store is { } store ? store.Nodes.WhyNotReady : "this silo has not entered its cluster yet";

    /// <summary>Why the silo is not ready, or still lacks writes that it missed meanwhile. A rolling restart must wait
    /// until this is null. That other silos are down does not count as a reason.</summary>
    public async Task<string?> WhyNotCaughtUpAsync()
    {
        if ((WhyNotLive ?? WhyNotReady) is { } why)
        {
            _hasCaughtUp = false;
            return why;
        }
        if (_hasCaughtUp) return null;
        if (_seeds is { LacksTable: true } && _seeds.Links.Holders.Count < _list!.Holders)
            return "this seed does not hold the membership table yet";
        if (await _store!.WhyBehindAsync() is { } behind) return behind;
        _hasCaughtUp = true;
        return null;
    }

    /// <summary>Why a platform that starts silos one at a time must not go on to the next. It may go on when this silo
    /// has caught up, or cannot get further without silos that are not running.</summary>
    public async Task<string?> WhyNotNextAsync() => WhyNotLive
        ?? (_seeds is { NeedsAbsentSeeds: true } || _store is { NeedsAbsentSilos: true }
            ? null
            : await WhyNotCaughtUpAsync());

    internal void Follow(StoreProgress store) => _store = store;
}
