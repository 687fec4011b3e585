using Microsoft.Extensions.Logging;
using Orleans.Raft.Grains;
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
        if (IsOpen) return;
        _timer = new ReloadTimer(() =>
        {
            Tls?.Refresh(logger);
            Rules.Refresh(logger);
        });
    }

    /// <summary>Null if traffic is plain.</summary>
    public ClusterTls? Tls { get; }

    public AccessRules Rules { get; }

    public bool IsOpen => Tls is null && Rules.Everybody == Access.Administration;

    public ILogger Logger { get; }

    public SiloProtection Protection => new(() => Tls?.CertificateEnd, () => Tls?.Notice);

    public void Dispose() => _timer?.Dispose();
}
