using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Raft.Common;

/// <summary>Parses certificates and keys in the usual file formats.</summary>
internal static class CertificateFiles
{
    private const string Ca = nameof(OrleansRaftTlsOptions.TlsCa);
    private const string Cert = nameof(OrleansRaftTlsOptions.TlsCert);
    private const string Key = nameof(OrleansRaftTlsOptions.TlsKey);

    public static X509Certificate2Collection ReadRoots(byte[] file) => IsPem(file)
        ? ReadPem(Ca, file)
        : [Parse(Ca, "names neither a PEM file nor a DER file", () => X509CertificateLoader.LoadCertificate(file))];

    /// <summary>A certificate with its private key and its intermediates.</summary>
    /// <param name="key">Null if the key is in <paramref name="file"/>.</param>
    public static SslStreamCertificateContext ReadOwn(byte[] file, byte[]? key, string password)
    {
        X509Certificate2Collection chain = IsPem(file) ? ReadPem(Cert, file)
            : key is not null ? throw new SecuritySettingException(Cert, $"must name a PEM file when {Key} is set")
            : Parse(Cert, "names neither a PEM file nor a PFX file that TlsPassword opens",
                () => X509CertificateLoader.LoadPkcs12Collection(file, password));
        X509Certificate2 own = IsPem(file) ? AddKey(file, key, password)
            : chain.FirstOrDefault(certificate => certificate.HasPrivateKey)
                ?? throw new SecuritySettingException(Cert, "names a PFX file without a private key");
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        if (now < own.NotBefore || now > own.NotAfter)
            throw new SecuritySettingException(Cert, "names a certificate that is valid only from "
                + $"{own.NotBefore.ToUniversalTime():u} to {own.NotAfter.ToUniversalTime():u}");
        return Parse(Cert, "names a certificate that TLS cannot use",
            () => SslStreamCertificateContext.Create(own, chain, offline: true));
    }

    /// <summary>TLS on Windows cannot use a key that exists only in memory.</summary>
    public static X509Certificate2 ForTls(X509Certificate2 own) => OperatingSystem.IsWindows()
        ? X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), null)
        : own;

    private static X509Certificate2 AddKey(byte[] file, byte[]? key, string password)
    {
        (string chainText, string keyText) = (SettingSource.TextOf(file), SettingSource.TextOf(key ?? file));
        if (keyText.Contains("Proc-Type: 4,ENCRYPTED", StringComparison.Ordinal))
            throw new SecuritySettingException(key is null ? Cert : Key, "holds a key in OpenSSL's traditional encrypted "
                + "form, which .NET cannot read. Convert it with: openssl pkcs8 -topk8 -in OLD.key -out NEW.key");
        X509Certificate2 own = keyText.Contains("ENCRYPTED PRIVATE KEY", StringComparison.Ordinal)
            ? Parse(Key, "must name the certificate's private key, and TlsPassword must decrypt it",
                () => X509Certificate2.CreateFromEncryptedPem(chainText, keyText, password))
            : Parse(Key, $"must name a PEM file with the RSA or ECDSA key of the first certificate in {Cert}",
                () => X509Certificate2.CreateFromPem(chainText, keyText));
        return ForTls(own);
    }

    private static X509Certificate2Collection ReadPem(string key, byte[] file) =>
        Parse(key, "names a file that has no certificate, or one that is damaged or cut short", () =>
        {
            X509Certificate2Collection certificates = [];
            certificates.ImportFromPem(SettingSource.TextOf(file));
            // The import silently skips a half-written certificate, so count the BEGIN lines to detect one.
            int begun = file.AsSpan().Count("-----BEGIN CERTIFICATE-----"u8);
            return begun > 0 && certificates.Count == begun ? certificates : throw new CryptographicException();
        });

    private static bool IsPem(byte[] file) => file.AsSpan().IndexOf("-----BEGIN "u8) >= 0;

    private static T Parse<T>(string key, string problem, Func<T> parse)
    {
        try
        {
            return parse();
        }
        catch (Exception failure) when (failure is CryptographicException or ArgumentException or NotSupportedException)
        {
            throw new SecuritySettingException(key, problem);
        }
    }
}
