using Microsoft.Extensions.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Grains;

namespace Orleans.Hosting;

/// <summary>A silo's secret and TLS, and which clients may do what. Beyond loopback, a silo needs the secret or a
/// certificate. All silos of a cluster need the same rules.</summary>
public sealed class OrleansRaftSiloSecurityOptions : OrleansRaftTlsOptions
{
    /// <summary>The valid configuration keys. They include a client's keys, because a silo may share its configuration
    /// with clients.</summary>
    internal static readonly string[] Keys =
        [.. typeof(OrleansRaftSiloSecurityOptions).GetProperties().Select(key => key.Name), "Token", "TokenFile"];

    /// <summary>The secrets of the cluster whose backup was restored. They decrypt its keys of Data Protection, and
    /// admit nobody.</summary>
    public string? EarlierSecret { get; set; }

    /// <summary>A file that holds <see cref="EarlierSecret"/>.</summary>
    public string? EarlierSecretFile { get; set; }

    /// <summary>Whether clients may connect without a certificate. Silos always need one. Default: false.</summary>
    public bool TlsOptionalClientCert { get; set; }

    /// <summary>The tokens of administrators, separated by commas or lines, of at least 16 characters.</summary>
    public string? AdminToken { get; set; }

    /// <summary>A file that holds <see cref="AdminToken"/>.</summary>
    public string? AdminTokenFile { get; set; }

    /// <summary>The common names or DNS names of administrators' certificates, separated by commas; <c>*</c> matches
    /// any text.</summary>
    public string? AdminNames { get; set; }

    /// <summary>
    /// The tokens of applications, which may read, write and call grains. If neither these tokens nor
    /// <see cref="DataNames"/> are set, every client has that access.
    /// </summary>
    public string? DataToken { get; set; }

    /// <summary>A file that holds <see cref="DataToken"/>.</summary>
    public string? DataTokenFile { get; set; }

    /// <summary>The names of applications' certificates, written like <see cref="AdminNames"/>.</summary>
    public string? DataNames { get; set; }

    private protected override void ReadSection(IConfigurationSection section)
    {
        // With a misspelt key, the silo would run unprotected.
        foreach (string key in section.GetChildren().Select(setting => setting.Key)
            .Except(Keys, StringComparer.OrdinalIgnoreCase))
        {
            if (SiloProtection.IsSecurityKey(key))
                throw new SecuritySettingException(key,
                    $"is not a setting; those for security are {string.Join(", ", Keys.Order())}");
        }
        base.ReadSection(section);
        TlsOptionalClientCert = bool.TryParse(section[nameof(TlsOptionalClientCert)] ?? "false", out bool isOptional)
            ? isOptional
            : throw new SecuritySettingException(nameof(TlsOptionalClientCert), "must be true or false");
        EarlierSecret = ReadText(section, nameof(EarlierSecret));
        EarlierSecretFile = ReadText(section, nameof(EarlierSecretFile));
        AdminToken = ReadText(section, nameof(AdminToken));
        AdminTokenFile = ReadText(section, nameof(AdminTokenFile));
        AdminNames = section.GetSection(nameof(AdminNames)).ReadList();
        DataToken = ReadText(section, nameof(DataToken));
        DataTokenFile = ReadText(section, nameof(DataTokenFile));
        DataNames = section.GetSection(nameof(DataNames)).ReadList();
    }
}
