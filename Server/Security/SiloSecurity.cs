using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>A silo's certificates and access rules, kept up to date with their files.</summary>
internal sealed class SiloSecurity : IDisposable
{
    private readonly ReloadTimer? _timer;

    /// <exception cref="SecuritySettingException">A setting or its file cannot be used.</exception>
    public SiloSecurity(OrleansRaftSiloSecurityOptions options, ILogger logger)
    {
        Logger = logger;
        if (options.UsesTls || options.TlsOptionalClientCert)
            Tls = new ClusterTls(options, isSilo: true)
            {
                Clients = options.TlsOptionalClientCert ? TlsPeer.Anybody : TlsPeer.Certified,
            };
        Rules = new AccessRules(options);
        if (Tls is null && Rules.Everybody == Access.Administration) return;
        _timer = new ReloadTimer(() =>
        {
            Tls?.Refresh(logger);
            Rules.Refresh(logger);
        });
    }

    /// <summary>Null if traffic is plain.</summary>
    public ClusterTls? Tls { get; }

    public AccessRules Rules { get; }

    public ILogger Logger { get; }

    /// <summary>Says where other machines can reach the silo without TLS; null if they cannot.</summary>
    public string? DescribeExposure(EndpointOptions endpoints)
    {
        IPAddress?[] listening =
        [
            endpoints.SiloListeningEndpoint?.Address ?? endpoints.AdvertisedIPAddress,
            endpoints.GatewayPort == 0 ? null
                : endpoints.GatewayListeningEndpoint?.Address ?? endpoints.AdvertisedIPAddress,
        ];
        return Tls is null && listening.OfType<IPAddress>().FirstOrDefault(a => !IPAddress.IsLoopback(a)) is { } open
            ? $"listens on {open} without TLS"
            : null;
    }

    public void Dispose() => _timer?.Dispose();
}
