using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Raft.Common;
using Orleans.Raft.KeyValue;
using Orleans.Runtime.Messaging;

namespace Orleans.Raft.Client;

/// <summary>
/// Gets the gateways from the seeds. Their table needs a majority, and <c>kv</c> must work during an outage too, so
/// it then tries the gateways of the seeds' own hosts.
/// </summary>
internal sealed class SeedGateways(SeedGatewayList table, IGatewayListProvider ofSeeds)
    : IGatewayListProvider, IAsyncDisposable
{
    private static readonly TimeSpan TableTimeout = TimeSpan.FromSeconds(2);

    public TimeSpan MaxStaleness => table.MaxStaleness;

    public bool IsUpdatable => true;

    /// <inheritdoc cref="SeedGatewayList.Refusal"/>
    public string? Refusal => table.Refusal;

    /// <summary>An instance moves all ports of a silo by the same number.</summary>
    public static HostAddress GuessGateway(HostAddress seed)
    {
        int offset = seed.Port - HostAddress.SeedPort;
        bool isOfInstance = offset >= 0 && offset <= Instances.PortOffset(Instances.Max);
        return seed with { Port = HostAddress.GatewayPort + (isOfInstance ? offset : 0) };
    }

    public static void AddTo(IServiceCollection services, KvRequest request) =>
        services.AddSingleton<IGatewayListProvider>(provider =>
        {
            var options = provider.GetRequiredService<IOptions<GatewayOptions>>();
            var table = new SeedGatewayList(request.ClusterId, request.Seeds!, options.Value.GatewayListRefreshPeriod,
                new KvClientOptions { Timeout = TableTimeout }, provider.GetRequiredService<ClientSecurity>().Tls);
            return new SeedGateways(table, new GatewayHostList([.. request.Gateways], options));
        });

    public Task InitializeGatewayListProvider() =>
        Task.WhenAll(table.InitializeGatewayListProvider(), ofSeeds.InitializeGatewayListProvider());

    public async Task<IList<Uri>> GetGateways()
    {
        try
        {
            return await table.GetGateways();
        }
        // If the seeds refuse this client, a gateway may tell why.
        catch (Exception failure) when (failure is ConnectionFailedException or OrleansConfigurationException)
        {
            return await ofSeeds.GetGateways();
        }
    }

    public ValueTask DisposeAsync() => table.DisposeAsync();
}
