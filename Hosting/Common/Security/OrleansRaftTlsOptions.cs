using Microsoft.Extensions.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Hosting;

/// <summary>The secret and the TLS settings of a silo or a client. Each is also a key of the configuration section
/// <c>OrleansRaft</c>. Files are read again when they change, except for that of the secret.</summary>
public abstract class OrleansRaftTlsOptions
{
    private const string Section = SettingsSection.Name;

    private protected OrleansRaftTlsOptions()
    {
    }

    /// <summary>
    /// The cluster's secret, of at least 32 characters, as from <c>openssl rand -hex 32</c>. It encrypts all traffic,
    /// and its holder is a silo or an administrator. While it changes, list the new and the old one, separated by a
    /// comma. <c>none</c> lets a silo listen beyond loopback without protection.
    /// </summary>
    public string? Secret { get; set; }

    /// <summary>A file that holds <see cref="Secret"/>.</summary>
    public string? SecretFile { get; set; }

    /// <summary>The file with the root certificates to trust, in PEM or DER. The system's roots are not trusted.
    /// Default: none, and no TLS.</summary>
    public string? TlsCa { get; set; }

    /// <summary>The file with this process's certificate and its intermediates, in PEM or PFX.</summary>
    public string? TlsCert { get; set; }

    /// <summary>The PEM file with the private key. Default: the key is in <see cref="TlsCert"/>.</summary>
    public string? TlsKey { get; set; }

    /// <summary>The password of the PFX file or of an encrypted key.</summary>
    public string? TlsPassword { get; set; }

    /// <summary>A file that holds <see cref="TlsPassword"/>.</summary>
    public string? TlsPasswordFile { get; set; }

    /// <summary>The common names or DNS names of the silos' certificates, separated by commas; <c>*</c> matches any
    /// text. Default: every trusted certificate that allows server authentication is a silo's.</summary>
    public string? TlsSiloNames { get; set; }

    internal bool UsesTls => (TlsCa ?? TlsCert ?? TlsKey ?? TlsPassword ?? TlsPasswordFile ?? TlsSiloNames) is not null;

    /// <exception cref="SecuritySettingException">The setting or its file cannot be used.</exception>
    internal ClusterSecret ReadSecret() => SecretSetting.Read(nameof(Secret), Secret, SecretFile);

    internal void Read(IConfiguration configuration)
    {
        IConfigurationSection section = configuration.GetSection(Section);
        ReadSection(section);
        (string? text, string? file) =
            (configuration[Section + nameof(Secret)], configuration[Section + nameof(SecretFile)]);
        bool hasSecretInSection = (Secret ?? SecretFile) is not null;
        if (!hasSecretInSection) (Secret, SecretFile) = (text, file);
        else if ((text ?? file) is not null)
            throw new SecuritySettingException(nameof(Secret),
                $"and {Section}Secret are both set; set only one of them");
    }

    private protected virtual void ReadSection(IConfigurationSection section)
    {
        Secret = ReadText(section, nameof(Secret));
        SecretFile = ReadText(section, nameof(SecretFile));
        TlsCa = ReadText(section, nameof(TlsCa));
        TlsCert = ReadText(section, nameof(TlsCert));
        TlsKey = ReadText(section, nameof(TlsKey));
        TlsPassword = ReadText(section, nameof(TlsPassword));
        TlsPasswordFile = ReadText(section, nameof(TlsPasswordFile));
        TlsSiloNames = section.GetSection(nameof(TlsSiloNames)).ReadList();
    }

    /// <summary>
    /// Reads a string setting, and refuses a JSON array or object. Those have no string value, and treating them as
    /// "not set" would silently disable a security feature.
    /// </summary>
    private protected static string? ReadText(IConfigurationSection section, string key) =>
        section.GetSection(key).GetChildren().Any()
            ? throw new SecuritySettingException(key, "must be a single value, not a list")
            : section[key];
}
