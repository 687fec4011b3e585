using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Orleans.Raft.Grains;

/// <summary>A service that is registered only if the silo applies the security settings.</summary>
/// <param name="CertificateEnd">Returns when the silo's certificate expires; null without TLS.</param>
/// <param name="Notice">Returns what the node's status should say about the certificate; null if nothing.</param>
internal sealed record SiloProtection(Func<DateTimeOffset?> CertificateEnd, Func<string?> Notice)
{
    private static readonly string[] KeyPrefixes = ["Tls", "Admin", "DataToken", "DataName"];

    /// <summary>Whether a key of the section OrleansRaft is meant for security, even if it is misspelt.</summary>
    public static bool IsSecurityKey(string key) =>
        KeyPrefixes.Any(prefix => key.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));
}

/// <summary>
/// Reports the silo's security setup in the log and in the node's status. Fails the silo's startup if security settings
/// are present but would be ignored. It is the whole host of a silo that only calls <c>AddOrleansRaft</c>.
/// </summary>
internal sealed partial class ProtectionReport(IOptions<EndpointOptions> endpoints,
    ILogger<ProtectionReport> logger, IConfiguration? configuration = null, SiloProtection? protection = null)
    : ILifecycleParticipant<ISiloLifecycle>, IStoreHost
{
    private IPAddress? _exposed;

    public (DateTimeOffset? CertificateEnd, string? Notice) Protection =>
        (protection?.CertificateEnd(), _exposed is { } open ? $"listens on {open} without TLS" : protection?.Notice());

    /// <summary>A second call does nothing.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(service => service.ServiceType == typeof(ProtectionReport))) return;
        services.AddSingleton<ProtectionReport>()
            .AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider => provider.GetRequiredService<ProtectionReport>());
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        if (protection is null && configuration?.GetSection("OrleansRaft").GetChildren()
            .FirstOrDefault(setting => SiloProtection.IsSecurityKey(setting.Key)) is { } ignored)
            throw new OrleansConfigurationException($"{ignored.Path} is set, but AddOrleansRaft alone does not apply "
                + "it. Call UseOrleansRaftSecurity() of the package Orleans.Raft.Server too.");
        _exposed = protection?.CertificateEnd() is null ? FindOpenAddress(endpoints.Value) : null;
        if (_exposed is not null) LogExposed(logger, _exposed);
    }

    private static IPAddress? FindOpenAddress(EndpointOptions ports)
    {
        IPAddress?[] listening =
        [
            ports.SiloListeningEndpoint?.Address ?? ports.AdvertisedIPAddress,
            ports.GatewayPort == 0 ? null : ports.GatewayListeningEndpoint?.Address ?? ports.AdvertisedIPAddress,
        ];
        return listening.FirstOrDefault(address => address is not null && !IPAddress.IsLoopback(address));
    }

    [LoggerMessage(303, LogLevel.Warning, "This silo listens on {Address} without TLS. Unless something else protects "
        + "its ports, anybody who reaches them can read and change everything. Set OrleansRaft:TlsCert and TlsCa.")]
    private static partial void LogExposed(ILogger logger, IPAddress address);
}
