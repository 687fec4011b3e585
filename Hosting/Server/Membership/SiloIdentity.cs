using System.Net;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Orleans.Raft.Server;

/// <summary>Tells Orleans who this silo is. The address of this run comes from <see cref="SiloEntrance"/>, not from
/// this machine's clock.</summary>
internal sealed class SiloIdentity(IOptions<SiloOptions> silo, IOptions<ClusterOptions> cluster,
    IOptions<EndpointOptions> endpoints, SiloFolder? folder = null) : ILocalSiloDetails
{
    private SiloAddress? _address;

    public string Name => silo.Value.SiloName;

    public string ClusterId => cluster.Value.ClusterId;

    public string DnsHostName { get; } = Dns.GetHostName();

    public IPEndPoint Endpoint { get; } = new(endpoints.Value.AdvertisedIPAddress, endpoints.Value.SiloPort);

    /// <summary>The address of this run. If it is read before <see cref="Offer"/> was called, its generation comes from
    /// the clock and the silo's own last run.</summary>
    public SiloAddress SiloAddress => _address ?? Offer(SiloAddress.New(Endpoint,
        Math.Max(SiloAddress.AllocateNewGeneration(), (folder?.LastRun?.Generation ?? 0) + 1)));

    /// <summary>Null if the silo accepts no clients, as Orleans expects.</summary>
    public SiloAddress GatewayAddress { get; } = endpoints.Value.GatewayPort == 0
        ? null!
        : SiloAddress.New(endpoints.Value.AdvertisedIPAddress, endpoints.Value.GatewayPort, 0);

    /// <summary>Sets the address of this run unless it is already set. Returns the address in effect.</summary>
    public SiloAddress Offer(SiloAddress address) =>
        Interlocked.CompareExchange(ref _address, address, null) ?? address;
}
