using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>
/// Reaches the store through the cluster's gateways. Each attempt has a time limit, and the next attempt may use a
/// different gateway.
/// </summary>
internal sealed class ClusterConnection : IStoreConnection
{
    private const int Routers = 64;

    private readonly GatewayProber _prober;
    private readonly IClusterClient _cluster;
    private readonly GatewayTerms _terms;
    private readonly TimeSpan _attemptTimeout;
    private readonly ILogger _logger;
    private readonly GatewayCalls _calls;
    private readonly RoundSender _sender;
    private readonly WitnessPlanner _planner;
    private int _routerKey;

    public ClusterConnection(IClusterClient cluster, GatewayProber prober, GatewayTerms terms,
        IOptions<OrleansRaftClientOptions> options, ILogger<ClusterConnection> logger, ClientSecurity? security = null)
    {
        _terms = terms;
        _cluster = cluster;
        _attemptTimeout = options.Value.AttemptTimeout;
        _logger = logger;
        _prober = prober;
        var leaders = new GroupLeaders(prober.Gateways);
        _calls = new GatewayCalls(prober, leaders, _attemptTimeout, logger);
        _planner = new WitnessPlanner(_calls, options.Value, TimeProvider.System);
        _sender = new RoundSender(leaders, _planner, _calls.SendAsync) { Refusal = () => security?.Refusal };
    }

    public bool IsRemote => true;

    /// <summary>Asks one gateway for the routes, and so for the <see cref="GatewayTerms"/>.</summary>
    /// <returns>False if the gateway cannot be reached.</returns>
    public async Task<bool> TryAskForTermsAsync(Action<StoreRoutes> learn)
    {
        Task<StoreRoutes?> call = AskAsync(NextRouter());
        await _calls.EndAsync(call);
        if (!call.IsCompleted || call.Exception?.InnerException?.IsOfTransport() == true) return false;
        // Otherwise each of the calls that wait for the terms would ask for the routes by itself.
        if (call.IsCompletedSuccessfully && await call is { } routes) learn(routes);
        _terms.NoteAnswered();
        return true;
    }

    public async ValueTask<StoreRoutes?> GetRoutesAsync()
    {
        Task<StoreRoutes?> call = AskAsync(NextRouter());
        await _calls.EndAsync(call);
        return call.IsCompletedSuccessfully ? await call : null;
    }

    /// <summary>
    /// Calls <paramref name="changed"/> with the initial routes and whenever they change, until <paramref name="stop"/>
    /// is cancelled. Never throws.
    /// </summary>
    public async Task FollowRoutesAsync(Action<StoreRoutes> changed, CancellationToken stop)
    {
        (Guid Version, GatewayTerms.Terms? Terms) seen = default;
        IRouterGrain router = NextRouter();
        while (!stop.IsCancellationRequested)
        {
            // Another silo's answer may have replaced the terms with outdated ones. This silo is then asked for its own again.
            Task<(Guid, GatewayTerms.Terms?)?> call = FollowOnceAsync(router, seen.Terms == _terms.Current ? seen.Version : Guid.Empty, changed);
            await ((Task)call).WaitAsync(stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (call.IsCompletedSuccessfully)
            {
                seen = await call ?? seen;
                continue;
            }
            if (call.IsFaulted) ConnectionLog.Failed(_logger, call.Exception!.InnerException!.Message);
            // This gateway may be gone, so another one is asked.
            router = NextRouter();
            await Task.Delay(_attemptTimeout, stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    /// <returns>The version of the new routes, and their terms; null if nothing changed for some seconds.</returns>
    private async Task<(Guid, GatewayTerms.Terms?)?> FollowOnceAsync(IRouterGrain router, Guid seen, Action<StoreRoutes> changed)
    {
        if (await router.WaitForRoutes(seen) is not { } message) return null;
        if (DecodeAndLearn(message) is not { } routes) return (message.Version, _terms.Current);
        changed(routes);
        return (message.Version, GatewayTerms.Terms.Of(message, routes.Limits));
    }

    public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request) =>
        ((IStoreConnection)this).ExecuteRound([new(group, request)])[0];

    Task<GroupReply>[] IStoreConnection.ExecuteRound(IReadOnlyList<GroupBatch> round)
    {
        WaitingBatch[] batches =
            [.. round.Select(static batch => new WaitingBatch(batch.Group, batch.Request, batch.Lateness))];
        _ = SendAsync(batches);
        return Array.ConvertAll(batches, static batch => batch.Task);
    }

    private async Task SendAsync(WaitingBatch[] round)
    {
        await _prober.BeginCallAsync();
        await _sender.SendAsync(round);
        _prober.EndCall();
    }

    /// <summary>
    /// An Orleans client that is not connected yet throws synchronously. This wrapper turns the exception into a
    /// faulted task.
    /// </summary>
    private async Task<StoreRoutes?> AskAsync(IRouterGrain router) => DecodeAndLearn(await router.GetRoutes());

    /// <summary>Returns a different router grain each time, so that calls can go through different gateways.</summary>
    private IRouterGrain NextRouter() =>
        _cluster.GetGrain<IRouterGrain>(Interlocked.Increment(ref _routerKey) & (Routers - 1));

    private StoreRoutes? DecodeAndLearn(RoutesMessage message)
    {
        StoreRoutes? routes = Decode(message);
        if (routes is null) return null;
        _planner.Learn(routes.Ranges);
        _terms.Learn(GatewayTerms.Terms.Of(message, routes.Limits));
        return routes;
    }

    private static StoreRoutes? Decode(RoutesMessage message) => message.Limits is { } limits
        ? new StoreRoutes(new RangeMap([.. message.Groups.Select(group => GroupDescriptor.Decode(group))])
        {
            Level = message.Level,
        }, StoreLimits.Decode(limits)) { Cluster = message.Cluster }
        : null;
}

internal static partial class ConnectionLog
{
    [LoggerMessage(80, LogLevel.Debug, "An attempt to call the cluster failed: {Why}")]
    public static partial void Failed(ILogger logger, string why);
}
