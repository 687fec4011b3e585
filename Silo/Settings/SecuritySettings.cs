using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Seeds;
using Orleans.Raft.Server;

namespace Orleans.Raft.Silo;

/// <summary>The options for TLS and access. The silo reads them from its configuration, as any application's silo
/// does.</summary>
internal static class SecuritySettings
{
    public static readonly IReadOnlyList<(string Key, string Option, string Description)> All =
    [
        ("TlsCert", "--tls-cert", "The file with this silo's certificate and its intermediates, in PEM or PFX. It "
            + "switches mutual TLS on."),
        ("TlsKey", "--tls-key", "The PEM file with the private key, unless that is in --tls-cert."),
        ("TlsPasswordFile", "--tls-password-file", "The file with the password of the PFX file or of the key. "
            + "OrleansRaft__TlsPassword may hold the password instead."),
        ("TlsCa", "--tls-ca", "With --tls-cert: the file with the root certificates to trust."),
        ("TlsSiloNames", "--tls-silo-names", "The names in the silos' certificates, comma-separated. Needed with TLS "
            + "once there are administrators."),
        ("TlsOptionalClientCert", "--tls-optional-client-cert", "Clients may connect without a certificate. Silos "
            + "always need one."),
        ("AdminTokenFile", "--admin-token-file", "The file with the administrators' tokens, one on each line. "
            + "OrleansRaft__AdminToken may hold them instead."),
        ("AdminNames", "--admin-names", "The names in the administrators' certificates, comma-separated."),
        ("DataTokenFile", "--data-token-file", "The file with the tokens for data, one on each line. "
            + "OrleansRaft__DataToken may hold them instead."),
        ("DataNames", "--data-names", "The names in the certificates that may use data, comma-separated."),
    ];

    /// <summary>
    /// The secret settings. They have no command-line option, because other users of a machine can see command lines.
    /// </summary>
    public static readonly IReadOnlyList<string> Secrets = ["TlsPassword", "AdminToken", "DataToken"];

    /// <summary>Reads the settings and their files, and returns the first problem if there is one.</summary>
    public static IEnumerable<string> Check(IConfigurationSection section)
    {
        try
        {
            var options = new OrleansRaftSiloSecurityOptions();
            options.Read(section);
            new SiloSecurity(options, NullLogger.Instance).Dispose();
            return [];
        }
        catch (SecuritySettingException failure)
        {
            return [failure.DescribeWith(All.Select(setting => setting.Option))];
        }
    }
}
