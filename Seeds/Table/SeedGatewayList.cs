using Orleans.Messaging;
using Orleans.Raft.KeyValue;
using Orleans.Runtime.Messaging;

namespace Orleans.Raft.Seeds;

/// <summary>Gives a client the gateways of the active silos, from the seeds' membership table.</summary>
internal sealed class SeedGatewayList : IGatewayListProvider, IAsyncDisposable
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
            Shared = SharedName.Of(seeds, HostAddress.Resolve),
        };
        _store = SeedConnection.CreateClient(_links, options);
        _table = new SeedMembershipTable(_store, clusterId);
        MaxStaleness = refreshPeriod;
    }

    public TimeSpan MaxStaleness { get; }

    public bool IsUpdatable => true;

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
                throw new OrleansConfigurationException($"The seeds belong to another cluster ({_links.Describe()}).");
            throw new ConnectionFailedException($"No majority of the seeds answers ({_links.Describe()}).", failure);
        }
        Uri[] gateways = [.. table.Members.Select(row => row.Item1)
            .Where(silo => silo.Status == SiloStatus.Active && silo.ProxyPort != 0)
            .Select(silo => SiloAddress.New(silo.SiloAddress.Endpoint.Address, silo.ProxyPort,
                silo.SiloAddress.Generation).ToGatewayUri())];
        _hasFoundGateways |= gateways.Length > 0;
        return _hasFoundGateways ? gateways : throw new ConnectionFailedException("No silo accepts clients yet.");
    }

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync();
        await _links.DisposeAsync();
    }
}
