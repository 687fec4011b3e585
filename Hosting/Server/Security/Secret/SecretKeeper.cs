using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// The job of a silo with a secret. It keeps the tokens up to date, learns which secrets the other silos have, and
/// closes an open cluster when <see cref="ClosingRules"/> say so.
/// </summary>
internal sealed class SecretKeeper : Job, ISecretRollout, ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan QuickPause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Silos announce changes of tokens to each other. A silo that has missed one is this late at most.
    /// </summary>
    private static readonly TimeSpan TokenPeriod = TimeSpan.FromSeconds(10);

    private readonly SiloSecurity _security;
    private readonly Late<SecretPeers> _peers;
    private readonly Late<SiloStore> _store;
    private readonly Late<SiloNodes> _nodes;
    private readonly Late<Router> _router;
    private readonly TimeProvider _time;
    private volatile SecretSurvey? _survey;
    private long? _readSince, _readySince;
    private DateTimeOffset? _readyAt;
    private bool _wasOpen;

    public SecretKeeper(SiloSecurity security, Late<SecretPeers> peers, Late<SiloStore> store, Late<SiloNodes> nodes,
        Late<Router> router, IServiceProviderIsService registered, TimeProvider time, IExposureMemory? memory = null)
        : base("secret", TimeSpan.Zero)
    {
        _security = security;
        _peers = peers;
        _store = store;
        _nodes = nodes;
        _router = router;
        _time = time;
        Memory = memory;
        _readyAt = Memory?.ClosableSince;
        _wasOpen = security.Tls.AllowsPlain;
        security.Tls.Closing.Changed += () =>
        {
            if (security.Tls.AllowsPlain) _wasOpen = true;
        };
        if (security.Secret.Current is null) return;
        bool hasStore = registered.IsService(typeof(SiloStore));
        Tokens = new TokenKeeper(security, hasStore ? () => store.Value.Client : null,
            () => Peers.CollectTokensAsync(), time);
    }

    /// <summary>Null without a secret.</summary>
    public TokenKeeper? Tokens { get; }

    public override bool IsNeeded => _security.Secret.Current is not null;

    public override bool ServesApplication => false;

    public bool IsEverywhere
    {
        get
        {
            if (_survey is not { Reports.Length: > 0 } survey) return false;
            bool isUpToDate = survey.Version == Peers.Version && !Peers.IsChanging;
            // A silo that is down could come back with only the old secret.
            bool noneCanLag = Own.Length == 1 || survey.Absent is [];
            return isUpToDate && noneCanLag && survey.Reports.All(IsClosedWithCurrent);

            bool IsClosedWithCurrent(SecretReport report) =>
                report is { IsOpen: false, Secrets: [var first, ..] } && first == Current;
        }
    }

    public bool IsOpen => _survey?.IsOpen ?? true;

    /// <summary>When plain clients stop keeping the cluster open; null if something else does.</summary>
    public DateTimeOffset? ClosesAt => _readyAt + ClosingRules.Grace;

    private bool IsSettled => _security.Tls.Closing.Value == Closing.Closed && IsEverywhere;

    private string Current => _security.Secret.Current!.Id;

    private string[] Own => [.. _security.Secret.Accepted.Select(secret => secret.Id)];

    private SecretPeers Peers => _peers.Value;

    private IExposureMemory? Memory { get; }

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe("OrleansRaft.Tokens", ServiceLifecycleStage.BecomeActive, _ =>
        {
            Tokens?.MayRead = true;
            return Task.CompletedTask;
        });

    public override async Task RunAsync(CancellationToken token)
    {
        Pause = QuickPause;
        if (!IsSettled) await DecideAsync(await SurveyAsync());
        await RememberAsync();

        bool isStoreReadable = _nodes.OrNull is not { Host.Gate.WhyHeldBack: not null }
            && _router.OrNull is not { Routes: null };
        bool areTokensFresh = _readSince is { } since && _time.GetElapsedTime(since) < TokenPeriod;
        if (!isStoreReadable || areTokensFresh) return;

        bool isAlike = IsEverywhere && _survey!.Reports.All(report => report.Secrets!.SequenceEqual(Own));
        await Tokens!.SyncAsync(dropsOthers: isAlike, cancellationToken: token);
        _readSince = _time.GetTimestamp();
        if (IsSettled) Pause = TokenPeriod;
    }

    public Task RefreshAsync() => IsNeeded ? SurveyAsync() : Task.CompletedTask;

    /// <summary>Asks all silos. If this one has closed, they close too.</summary>
    /// <param name="findsAbsent">Whether to ask the controller for absent nodes even if no decision needs them.</param>
    public async Task<SecretSurvey> SurveyAsync(bool findsAbsent = false)
    {
        MembershipVersion version = Peers.Version;
        SecretReport[] reports = await Peers.SurveyAsync(_security.Tls.Closing.Value == Closing.Closed ? Own : []);
        findsAbsent |= Own.Length > 1 || ClosingRules.IsReady(reports, Current);
        return _survey = new SecretSurvey(version, reports, findsAbsent ? await FindAbsentAsync(reports) : null);
    }

    /// <summary>Names the store's nodes that do not run. They could come back without the secret.</summary>
    private async Task<string[]> FindAbsentAsync(SecretReport[] reports)
    {
        // A slot has no settings of its own.
        if (_nodes.OrNull is not { Options.Slots: null }) return [];
        AdministrationAnswer answer =
            await _store.Value.Administration.AdministerAsync(new ListNodesRequest());
        return answer.Status != AdministrationStatus.Done ? ["the store's controller does not answer"] :
        [
            .. answer.Nodes.Where(node => node.State is not (NodeState.Gone or NodeState.Removed))
                .Select(node => node.Name.Value).Except(reports.Select(report => report.Silo))
                .Select(name => $"{name} is down"),
        ];
    }

    /// <summary>Closes this silo, and tells the others. Each of them stores that before it answers.</summary>
    public async Task CloseAsync()
    {
        _security.Tls.Closing.Follow(Closing.Closed);
        await SurveyAsync();
    }

    private async Task DecideAsync(SecretSurvey survey)
    {
        if (_security.Tls.Closing.Value == Closing.Closed) return;
        SecretReport[] reports = survey.Reports;
        bool isReady = ClosingRules.IsReady(reports, Current) && !Peers.IsChanging && survey.Absent is [];
        // A restart of some silo does not begin the day anew, but a silo without the secret does.
        if (isReady) _readyAt ??= _time.GetUtcNow();
        else if (reports.Any(report => report is { Secrets: [] } or { ListsNone: true })) _readyAt = null;
        _readySince = isReady ? _readySince ?? _time.GetTimestamp() : null;
        if (ClosingRules.Closes(reports, Current, isReady ? _time.GetUtcNow() - _readyAt : null,
            _readySince is { } since ? _time.GetElapsedTime(since) : TimeSpan.Zero)) await CloseAsync();
    }

    /// <summary>Stores whether this silo is open. Durable on return.</summary>
    public async Task RememberAsync()
    {
        bool isOpen = _security.Tls.AllowsPlain;
        if (!isOpen && Interlocked.Exchange(ref _wasOpen, false)) SecretLog.Closed(_security.Logger);
        if (Memory is { } memory) await memory.RememberAsync(_security.Exposure, isOpen ? _readyAt : null);
    }
}

/// <summary>What the silos of one version of the membership table have said about their secrets.</summary>
/// <param name="Absent">Says which of the store's nodes do not run; null if the controller was not asked.</param>
internal sealed record SecretSurvey(MembershipVersion Version, SecretReport[] Reports, string[]? Absent)
{
    public bool IsOpen => Reports.Any(report => report.IsOpen || report.Secrets is []);
}
