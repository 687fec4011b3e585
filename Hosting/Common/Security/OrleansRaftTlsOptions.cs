using Microsoft.Extensions.Configuration;
using Orleans.Raft.Seeds;

namespace Orleans.Hosting;

/// <summary>The TLS settings of a silo or a client. Each is also a key of the configuration section
/// <c>OrleansRaft</c>. Files are read again when they change.</summary>
public abstract class OrleansRaftTlsOptions
{
    private protected OrleansRaftTlsOptions()
    {
    }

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

    internal virtual void Read(IConfigurationSection section)
    {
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
