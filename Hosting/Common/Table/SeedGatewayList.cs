using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Messaging;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Runtime.Messaging;

namespace Orleans.Raft.Common;

/// <summary>Gives a client the gateways of the active silos, from the seeds' membership table.</summary>
internal sealed partial class SeedGatewayList : IGatewayListProvider, IAsyncDisposable
{
    private readonly SeedLinks _links;
    private readonly KvClient _store;
    private readonly SeedMembershipTable _table;
    private bool _hasFoundGateways;

    public SeedGatewayList(string clusterId, IReadOnlyList<HostAddress> seeds, TimeSpan refreshPeriod,
        KvClientOptions? options = null, ClusterTls? tls = null)
    {
        _links = new SeedLinks(clusterId, seeds, keepsGroup: false, tls)
        {
            Shared = SharedName.Of(seeds, HostNames.OfMachine.Resolve),
        };
        _store = SeedConnection.CreateClient(_links, options);
        _table = new SeedMembershipTable(_store, clusterId);
        MaxStaleness = refreshPeriod;
    }

    public ILogger Logger { private get; init; } = NullLogger.Instance;

    public TimeSpan MaxStaleness { get; }

    public bool IsUpdatable => true;

    /// <summary>
    /// Null unless all seeds refuse this client. One seed may only be ahead of the others, or behind them, while the
    /// secret changes.
    /// </summary>
    public string? Refusal => _links.Listed is [_, ..] seeds && seeds.All(link => link.IsRefused)
        ? $"The seeds refuse this client ({_links.Describe()})."
        : null;

    public Task InitializeGatewayListProvider()
    {
        _links.Start();
        return Task.CompletedTask;
    }

    /// <exception cref="ConnectionFailedException">The cluster is not up. After this exception a starting client tries
    /// again, and a running client keeps the gateways it has.</exception>
    public async Task<IList<Uri>> GetGateways()
    {
        MembershipTableData table;
        try
        {
            table = await _table.ReadAll();
        }
        catch (UnavailableException failure)
        {
            if (_links.Listed.All(link => link.Contact is { } seed && _links.WhyForeign(seed.Hello) is not null))
                throw Refuse($"The seeds belong to another cluster ({_links.Describe()}).");
            if (Refusal is { } refusal) throw Refuse(refusal);
            throw NotUp($"No majority of the seeds answers ({_links.Describe()}).", failure);
        }
        Uri[] gateways = [.. table.Members.Select(row => row.Item1)
            .Where(silo => silo.Status == SiloStatus.Active && silo.ProxyPort != 0)
            .Select(silo => SiloAddress.New(silo.SiloAddress.Endpoint.Address, silo.ProxyPort,
                silo.SiloAddress.Generation).ToGatewayUri())];
        _hasFoundGateways |= gateways.Length > 0;
        return _hasFoundGateways ? gateways : throw NotUp("No silo accepts clients yet.", cause: null);
    }

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync();
        await _links.DisposeAsync();
    }

    private static Exception Refuse(string reason) => RefusalExit.OfClient(new OrleansConfigurationException(reason));

    /// <summary>Orleans logs this failure for a running client. A starting one would try again for minutes, silently.</summary>
    private ConnectionFailedException NotUp(string reason, Exception? cause)
    {
        if (!_hasFoundGateways) LogNotUp(Logger, reason);
        return new ConnectionFailedException(reason, cause!);
    }

    [LoggerMessage(157, LogLevel.Warning, "This client cannot connect yet. {Reason} Check the seeds' addresses, and that the silos run.")]
    private static partial void LogNotUp(ILogger logger, string reason);
}
