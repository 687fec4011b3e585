using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Raft.Common;

namespace Orleans.Raft.Client;

/// <summary>
/// Finds gateways from a list of hosts. The host names are resolved periodically, because a restarted container may
/// have a different address.
/// </summary>
internal sealed class GatewayHostList(IReadOnlyList<HostAddress> hosts, IOptions<GatewayOptions> options)
    : IGatewayListProvider
{
    private readonly GatewayHost[] _hosts =
        [.. hosts.Select(host => new GatewayHost(host, HostNames.OfMachine, TimeProvider.System))];

    public TimeSpan MaxStaleness => options.Value.GatewayListRefreshPeriod;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    public async Task<IList<Uri>> GetGateways() =>
        [.. (await Task.WhenAll(_hosts.Select(host => host.FindAsync()))).SelectMany(found => found).Distinct()
            .Select(endpoint => endpoint.ToGatewayUri())];
}
