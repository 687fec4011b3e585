using Microsoft.Extensions.Logging;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Common;

/// <summary>The certificates that the <c>Tls</c> settings name, kept up to date with their files.</summary>
internal sealed class AuthorityTls
{
    private readonly Reloaded<Loaded> _certificates;
    private readonly LogThrottle _warnings = new(TimeProvider.System, TimeSpan.FromHours(1), startsOpen: true);

    /// <exception cref="SecuritySettingException">A setting or its file cannot be used.</exception>
    /// <param name="servesOnlyHttp">Whether the certificate is only shown to browsers, so that no root is
    /// needed.</param>
    public AuthorityTls(OrleansRaftTlsOptions options, bool isSilo, bool servesOnlyHttp = false)
    {
        var roots = SettingSource.OfFile(nameof(options.TlsCa), options.TlsCa);
        var own = SettingSource.OfFile(nameof(options.TlsCert), options.TlsCert);
        var key = SettingSource.OfFile(nameof(options.TlsKey), options.TlsKey);
        var password =
            SettingSource.OfSecret(nameof(options.TlsPassword), options.TlsPassword, options.TlsPasswordFile);
        var silos = new CertificateNames(nameof(options.TlsSiloNames), options.TlsSiloNames);
        if (!own.IsSet && (isSilo || key.IsSet || password.IsSet))
            throw own.Refuse("is missing; the other TLS settings need a certificate");
        if (!roots.IsSet && !servesOnlyHttp)
            throw roots.Refuse("is missing; TLS needs the file with the root certificates to trust");
        _certificates = new("certificates", [own, key, password, roots], files =>
        {
            var read = new TlsCertificates(!own.IsSet ? null : CertificateFiles.ReadOwn(files[0],
                    key.IsSet ? files[1] : null, SettingSource.TextOf(files[2]).TrimEnd('\r', '\n')),
                roots.IsSet ? CertificateFiles.ReadRoots(files[3]) : [], silos);
            if (isSilo && !servesOnlyHttp) read.RequireSilo();
            return new Loaded(read, ChainEnd.Of(read));
        });
    }

    public TlsCertificates Certificates => _certificates.Value.Certificates;

    /// <summary>When this process's certificate or one of its authorities expires; null without one.</summary>
    public DateTimeOffset? CertificateEnd => _certificates.Value.End?.End;

    /// <summary>Names the authority that expires before this process's certificate; null if none does.</summary>
    public string? Notice => _certificates.Value.End?.Authority is { } authority
        ? $"the authority {authority} expires before this silo's certificate"
        : null;

    /// <inheritdoc cref="Reloaded{T}.WhyStale"/>
    public string? WhyStale => _certificates.WhyStale;

    /// <summary>Reloads changed files, and warns when the certificate's chain is about to expire.</summary>
    public void Refresh(ILogger logger)
    {
        _certificates.Refresh(logger);
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        if (_certificates.Value.End is not { } chain || now < chain.WarnsFrom || !_warnings.TryPass()) return;
        if (chain.Authority is { } authority) SecurityLog.AuthorityExpires(logger, chain.End.UtcDateTime, authority);
        else SecurityLog.Expires(logger, chain.End.UtcDateTime);
    }

    private sealed record Loaded(TlsCertificates Certificates, ChainEnd? End);
}
