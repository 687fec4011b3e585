using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Shows Orleans only those gateways of the application's list to which a connection is open, and connects to the
/// others in the background. So a gateway that comes back is used within seconds, and no call waits for one that is
/// down. Thread-safe.
/// </summary>
/// <remarks>
/// A short refresh period alone would harm the application's calls. Orleans' providers also use that period as the time
/// for which a dead or stopping gateway is avoided, and Orleans then tries that gateway again with real calls.
/// </remarks>
internal sealed class ConnectedGateways(IGatewayListProvider listed, IGatewayConnections connections, TimeProvider time)
    : IGatewayListProvider
{
    /// <summary>
    /// Orleans logs a warning for each failed attempt. After this many, only every <see cref="SlowRefreshes"/>th
    /// refresh makes another.
    /// </summary>
    internal const int QuickAttempts = 15, SlowRefreshes = 5;

    /// <summary>A connection that takes longer is listed by the next refresh.</summary>
    internal static readonly TimeSpan ConnectWait = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan RefreshPeriod = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan OrleansStaleness = new GatewayOptions().GatewayListRefreshPeriod;

    private readonly Lock _lock = new();
    private readonly ConditionalWeakTable<object, SiloAddress> _seen = [];
    private Dictionary<SiloAddress, (Task Attempt, int Number)> _attempts = [];
    private long _refreshes;
    private volatile IList<Uri> _all = [], _shown = [];
    private volatile bool _hasNewConnection;

    /// <summary>
    /// How long Orleans avoids a listed gateway that has failed, or has said that it stops. Orleans reads this after
    /// each list. A new connection may lead to that silo's next run, so Orleans must then forget what it holds against
    /// it.
    /// </summary>
    public TimeSpan MaxStaleness => _hasNewConnection ? TimeSpan.Zero
        : listed.MaxStaleness > OrleansStaleness ? listed.MaxStaleness : OrleansStaleness;

    public bool IsUpdatable => true;

    /// <returns>False if this version of Orleans manages its gateways in another way.</returns>
    public static bool TryAddTo(IServiceCollection services)
    {
        if (OrleansConnections.GatewayManager is not { } manager
            || !OrleansConnections.AreKnown || !manager.GetConstructors().SelectMany(one => one.GetParameters())
                .Any(parameter => parameter.ParameterType == typeof(IGatewayListProvider))) return false;
        // The application may add its list and its own period before or after this call.
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<GatewayOptions>>(
            new ConfigureOptions<GatewayOptions>(gateways => gateways.GatewayListRefreshPeriod = RefreshPeriod)));
        services.AddSingleton(provider => new ConnectedGateways(
            provider.GetRequiredService<IGatewayListProvider>(),
            new OrleansConnections(provider), TimeProvider.System));
        services.AddSingleton(manager, provider =>
            ActivatorUtilities.CreateInstance(provider, manager, provider.GetRequiredService<ConnectedGateways>()));
        return true;
    }

    public Task InitializeGatewayListProvider() => listed.InitializeGatewayListProvider();

    public async Task<IList<Uri>> GetGateways()
    {
        try
        {
            _all = await listed.GetGateways();
        }
        // While the list cannot be read, Orleans keeps what it was shown. A gateway that is back must still get in.
        catch (Exception) when (_all.Count > 0)
        {
            IList<Uri> before = _shown;
            if ((_shown = await ChooseAsync(_all)).SequenceEqual(before) && !_hasNewConnection) throw;
            return _shown;
        }
        return _shown = await ChooseAsync(_all);
    }

    private async Task<IList<Uri>> ChooseAsync(IList<Uri> all)
    {
        SiloAddress[] addresses = [.. all.Select(Utils.ToGatewayAddress).OfType<SiloAddress>().Distinct()];
        SiloAddress[] closed = Array.FindAll(addresses, gateway => connections.Find(gateway) is null);
        // Without any connection, as at the start, Orleans tries all gateways itself, and tells callers why that fails.
        if (closed.Length < addresses.Length && BeginAttempts(closed) is { Count: > 0 } attempts)
            await Task.WhenAny(Task.WhenAll(attempts), Task.Delay(ConnectWait, time));
        List<Uri> open = [], known = [];
        bool hasNewConnection = false;
        foreach (Uri uri in all)
        {
            if (uri.ToGatewayAddress() is not { } gateway || connections.Find(gateway) is not { } connection) continue;
            open.Add(uri);
            if (_seen.TryAdd(connection, gateway)) hasNewConnection = true;
            else known.Add(uri);
        }
        // Orleans forgets only what it holds against listed gateways, and it keeps its connection to one that stops.
        if (hasNewConnection)
            open.RemoveAll(uri => known.Contains(uri) && connections.IsAvoided(uri.ToGatewayAddress()!));
        _hasNewConnection = hasNewConnection;
        return open.Count > 0 ? open : all;
    }

    private List<Task> BeginAttempts(SiloAddress[] closed)
    {
        lock (_lock)
        {
            bool isSlowTurn = ++_refreshes % SlowRefreshes == 0;
            _attempts = _attempts.Where(last => closed.Contains(last.Key)).ToDictionary();
            List<Task> begun = [];
            foreach (SiloAddress gateway in closed)
            {
                (Task? last, int number) = _attempts.GetValueOrDefault(gateway);
                if (last is { IsCompleted: false } || (number >= QuickAttempts && !isSlowTurn)) continue;
                begun.Add(TryOpenAsync(gateway));
                _attempts[gateway] = (begun[^1], number + 1);
            }
            return begun;
        }
    }

    /// <summary>Orleans logs why an attempt has failed.</summary>
    private async Task TryOpenAsync(SiloAddress gateway) =>
        await connections.OpenAsync(gateway).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
