using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Common;
using Orleans.Raft.Server;

namespace Orleans.Raft.Silo;

/// <summary>
/// The options for the secret, TLS and access. The silo reads them from its configuration, as any application does.
/// </summary>
internal static class SecuritySettings
{
    public static IReadOnlyList<Setting> All { get; } =
    [
        new("Secret") { IsSecret = true },
        new("SecretFile", "The file with the cluster's secret, from 'openssl rand -hex 32'. Needed beyond loopback. "
            + "OrleansRaft__Secret may hold the secret instead."),
        new("EarlierSecret") { IsSecret = true },
        new("EarlierSecretFile", "After a restore: the file with the secret of the cluster that made the backup. It "
            + "only decrypts the keys of logins."),
        new("TlsCert", "The file with this silo's certificate and its intermediates, in PEM or PFX. It switches "
            + "mutual TLS on."),
        new("TlsKey", "The PEM file with the private key, unless that is in --tls-cert."),
        new("TlsPassword") { IsSecret = true },
        new("TlsPasswordFile", "The file with the password of the PFX file or of the key. OrleansRaft__TlsPassword "
            + "may hold the password instead."),
        new("TlsCa", "With --tls-cert: the file with the root certificates to trust."),
        new("TlsSiloNames", "The names in the silos' certificates, comma-separated. Needed with TLS once there are "
            + "administrators."),
        new("TlsOptionalClientCert", "Clients may connect without a certificate. Silos always need one.")
            { IsFlag = true },
        new("AdminToken") { IsSecret = true },
        new("AdminTokenFile", "The file with the administrators' tokens, separated by commas or lines. "
            + "OrleansRaft__AdminToken may hold them instead."),
        new("AdminNames", "The names in the administrators' certificates, comma-separated."),
        new("DataToken") { IsSecret = true },
        new("DataTokenFile", "The file with the applications' tokens, separated by commas or lines. "
            + "OrleansRaft__DataToken may hold them instead."),
        new("DataNames", "The names in the applications' certificates, comma-separated."),
    ];

    /// <summary>Reads the settings and their files, and returns the first problem; null if there is none.</summary>
    public static string? FindProblem(IConfiguration configuration)
    {
        try
        {
            var options = new OrleansRaftSiloSecurityOptions();
            options.Read(configuration);
            new SiloSecurity(options, NullLogger.Instance).Dispose();
            return null;
        }
        catch (SecuritySettingException failure)
        {
            return failure.Message;
        }
    }
}
