using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Common;

namespace Orleans.Raft.Grains;

/// <summary>A service that is registered only if the silo applies the security settings.</summary>
/// <param name="CertificateEnd">Returns when the silo's certificate expires; null without one.</param>
/// <param name="Notice">Returns what the node's status should say about its protection; null if nothing.</param>
internal sealed record SiloProtection(Func<DateTimeOffset?> CertificateEnd, Func<string?> Notice)
{
    public const string OpenByChoice = "the cluster is open, because OrleansRaft:Secret says 'none'";

    private static readonly string[] KeyPrefixes = ["Secret", "EarlierSecret", "Tls", "Admin", "DataToken", "DataName"];

    /// <summary>Returns whether the silo refuses plain traffic.</summary>
    public Func<bool> IsEncrypted { get; init; } = () => false;

    /// <summary>Whether a key of the section OrleansRaft is meant for security, even if it is misspelt.</summary>
    public static bool IsSecurityKey(string key) =>
        KeyPrefixes.Any(prefix => key.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));

    /// <summary>An address beyond loopback on which a silo listens; null if there is none.</summary>
    public static IPAddress? FindOpenAddress(EndpointOptions ports)
    {
        IPAddress?[] listening =
        [
            ports.SiloListeningEndpoint?.Address ?? ports.AdvertisedIPAddress,
            ports.GatewayPort == 0 ? null : ports.GatewayListeningEndpoint?.Address ?? ports.AdvertisedIPAddress,
        ];
        return listening.FirstOrDefault(address => address is not null && !IPAddress.IsLoopback(address));
    }

    /// <param name="first">What else the silo needs, as a sentence with a space after it.</param>
    public static OrleansConfigurationException RefuseOpen(IPAddress address, string first = "") => new(
        $"This silo would listen on {address} without a secret, so anybody who reaches it could read and change all "
        + $"data. {first}Make a secret with '{SecretSetting.Recipe}', and give it to every silo in the environment "
        + "variable OrleansRaft__Secret, or in a file that OrleansRaft__SecretFile names. If a service mesh or your "
        + "own UseTls protects the ports, set OrleansRaft__Secret=none. See docs/operate/security.md.");
}

/// <summary>
/// Reports the silo's protection in the node's status. It is the whole host of a silo that only calls
/// <c>AddOrleansRaft</c>, and fails that silo's start if it would be open, or would ignore security settings.
/// </summary>
internal sealed class ProtectionReport(
    IOptions<EndpointOptions> endpoints, IConfiguration? configuration = null, SiloProtection? protection = null)
    : ILifecycleParticipant<ISiloLifecycle>, IStoreHost
{
    private const string Advice = "Call UseOrleansRaftSecurity() of the package Orleans.Raft.Server too.";

    private readonly IConfigurationSection[] _given = configuration is null || protection is not null ? [] :
    [
        .. configuration.GetSection("OrleansRaft").GetChildren().Where(key => SiloProtection.IsSecurityKey(key.Key)),
        .. configuration.GetChildren().Where(key =>
            key.Key.StartsWith("OrleansRaftSecret", StringComparison.OrdinalIgnoreCase)),
    ];

    public (DateTimeOffset? CertificateEnd, string? Notice, bool IsEncrypted) Protection =>
        (protection?.CertificateEnd(), _given is [] ? protection?.Notice() : SiloProtection.OpenByChoice,
            protection?.IsEncrypted() ?? false);

    /// <summary>Whether nothing but loopback protects the silo, and its settings do not ask for that.</summary>
    private bool IsBare => protection is null && _given is [];

    /// <summary>A second call does nothing.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(service => service.ServiceType == typeof(ProtectionReport))) return;
        services.AddSingleton<ProtectionReport>()
            .AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider =>
                provider.GetRequiredService<ProtectionReport>());
        OwnAccountConnections.Protect(services, provider => provider.GetRequiredService<ProtectionReport>().IsBare);
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        if (_given.FirstOrDefault(setting => !IsNone(setting)) is { } ignored)
            throw new OrleansConfigurationException(
                $"{ignored.Path} is set, but AddOrleansRaft alone does not apply it. {Advice}");
        if (IsBare && SiloProtection.FindOpenAddress(endpoints.Value) is { } address)
            throw SiloProtection.RefuseOpen(address, $"{Advice} ");
        if (IsBare && !OwnAccountConnections.IsPossible) AccountCheck.RefuseWithoutMiddleware();
    }

    private static bool IsNone(IConfigurationSection setting) =>
        setting.Key.EndsWith("Secret", StringComparison.OrdinalIgnoreCase)
        && SecretSetting.None.Equals(setting.Value, StringComparison.OrdinalIgnoreCase);
}
