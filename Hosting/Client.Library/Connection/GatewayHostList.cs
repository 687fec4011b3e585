using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Raft.Seeds;

namespace Orleans.Raft.Client;

/// <summary>
/// Finds gateways from a list of hosts. The host names are resolved periodically, because a restarted container may
/// have a different address.
/// </summary>
internal sealed class GatewayHostList(IReadOnlyList<HostAddress> hosts, IOptions<GatewayOptions> options)
    : IGatewayListProvider
{
    public TimeSpan MaxStaleness => options.Value.GatewayListRefreshPeriod;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    public async Task<IList<Uri>> GetGateways() =>
        [.. (await Task.WhenAll(hosts.Select(host => host.ResolveAsync()))).SelectMany(found => found).Distinct()
            .Select(endpoint => endpoint.ToGatewayUri())];
}
