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
    private readonly BackupHealth? _backups;
    private readonly SiloSecurity? _security;
    private volatile StoreProgress? _store;
    private volatile StopSurvey? _stops;
    private volatile bool _hasCaughtUp;

    internal OrleansRaftHealth(SeedGroup? seeds, SeedList? list, BackupHealth? backups = null,
        SiloSecurity? security = null)
    {
        _security = security;
        _backups = backups;
        _seeds = seeds;
        _list = list;
    }

    /// <summary>Why the silo cannot work again until it is restarted.</summary>
    public string? WhyNotLive => _seeds?.Failure ?? _store?.Nodes.WhyNotLive;

    /// <summary>
    /// Why clients should use another silo: this silo is starting or stopping, or a replica has no leader.
    /// </summary>
    public string? WhyNotReady =>
        _store is { } store ? store.Nodes.WhyNotReady : "this silo has not entered its cluster yet";

    /// <summary>Names the groups that lack a replica, and what the cluster waits for.</summary>
    public string? WhyNotRedundant => _store?.Router.WhyNotRedundant;

    /// <summary>Why writes fail or will soon fail, because this silo is short of disk space or memory.</summary>
    public string? WhyShortOfSpace => _store?.Nodes.WhyShortOfSpace;

    /// <summary>Why calls take long: this silo is overloaded, or much slower than its peers. A restart helps with neither.</summary>
    public string? WhyStrained => _store?.Nodes.WhyStrained;

    /// <summary>Why the last scheduled backup has failed or is overdue, and how old the last good one is.</summary>
    public string? WhyNotBackedUp => _backups?.Problem;

    /// <summary>Why anybody who reaches this silo can use it without a secret or a token.</summary>
    public string? WhyOpen => _security?.WhyOpen;

    /// <inheritdoc cref="SiloSecurity.Problem"/>
    internal string? SecurityProblem => _security?.Problem;

    /// <inheritdoc cref="Raft.Backups.ServingState.AwaitsStore"/>
    internal bool AwaitsStore => _store is { Nodes.Host.Gate.AwaitsStore: true };

    /// <summary>How old the last good backup is, as a sentence.</summary>
    internal string BackupSummary => _backups?.Summary ?? "";

    /// <summary>
    /// Why the silo is not ready, or has not yet caught up on the writes that it missed. A rolling restart must wait
    /// until this is null. Other silos being down is not in itself a reason.
    /// </summary>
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

    /// <summary>
    /// Why an orchestrator that starts silos one at a time must not start the next silo yet. Null once this silo has
    /// caught up, or if it cannot make progress until more silos are started.
    /// </summary>
    public async Task<string?> WhyNotNextAsync() => WhyNotLive
        ?? (_seeds is { NeedsAbsentSeeds: true } || _store is { NeedsAbsentSilos: true }
            ? null
            : await WhyNotCaughtUpAsync());

    /// <summary>
    /// Waits, for less than a minute, while some group needs this silo because another one is down, behind or stops. A platform
    /// that may stop a second silo during an update should call this first, as from a <c>preStop</c> hook. It changes nothing.
    /// </summary>
    /// <returns>Null if waiting is needless or cannot help; otherwise why the silo is still needed.</returns>
    public Task<string?> WaitUntilMayStopAsync(CancellationToken cancellationToken = default) =>
        _stops?.WaitUntilMayStopAsync(cancellationToken) ?? Task.FromResult<string?>(null);

    internal void Follow(StoreProgress store, StopSurvey stops) => (_store, _stops) = (store, stops);
}
