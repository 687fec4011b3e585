using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orleans.Raft.Common;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>A root and an intermediate that issue certificates as files.</summary>
internal sealed class TestAuthority : IDisposable
{
    /// <summary>On Windows, .NET would add an intermediate to the system's store. So there the root issues by itself.</summary>
    private static readonly bool HasIntermediate = !OperatingSystem.IsWindows();

    private static readonly DateTimeOffset Today = new(DateTime.UtcNow.Date);

    private readonly string _directory = Directory.CreateTempSubdirectory("certificates-").FullName;

    public TestAuthority(int rootDays = 1000, int intermediateDays = 1000)
    {
        X509Certificate2 root = Create($"root-{Guid.NewGuid()}", null, rootDays, Authority());
        Issuer = HasIntermediate ? Create($"issuer-{Guid.NewGuid()}", root, intermediateDays, Authority()) : root;
        Ca = Write(root.ExportCertificatePem() + "\n");

        static X509Extension Authority() => X509BasicConstraintsExtension.CreateForCertificateAuthority();
    }

    public string Ca { get; }

    public X509Certificate2 Issuer { get; }

    public static DateTimeOffset EndAfter(int days) => Today.AddDays(days);

    public string NewPath() => Path.Combine(_directory, $"{Guid.NewGuid()}");

    public string Write(string text)
    {
        string path = NewPath();
        File.WriteAllText(path, text);
        return path;
    }

    /// <summary>A certificate with a common name and the DNS name NAME.example.</summary>
    public X509Certificate2 Issue(string name, int days = 100, string? onlyUse = null)
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName($"{name}.example");
        return Create(name, Issuer, days, names.Build(), new X509EnhancedKeyUsageExtension(
            onlyUse is null ? [new(TlsCertificates.ServerUse), new(TlsCertificates.ClientUse)] : [new(onlyUse)],
            critical: false));
    }

    public OrleansRaftSiloSecurityOptions Options(string name, int days = 100, string? onlyUse = null) =>
        Equip(new OrleansRaftSiloSecurityOptions(), name, days, onlyUse);

    public T Equip<T>(T options, string name, int days = 100, string? onlyUse = null) where T : OrleansRaftTlsOptions
    {
        using X509Certificate2 issued = Issue(name, days, onlyUse);
        options.TlsCert = Write($"{issued.ExportCertificatePem()}\n" + (HasIntermediate ? $"{Issuer.ExportCertificatePem()}\n" : ""));
        options.TlsKey = Write(issued.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        (options.TlsCa, options.TlsSiloNames) = (Ca, "silo-*");
        return options;
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    private static X509Certificate2 Create(string name, X509Certificate2? issuer, int days,
        params X509Extension[] extensions)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        foreach (X509Extension extension in extensions) request.CertificateExtensions.Add(extension);
        return issuer is null ? request.CreateSelfSigned(EndAfter(-100), EndAfter(days))
            // This overload, like OpenSSL, lets a certificate outlive its issuer.
            : request.Create(issuer.SubjectName, X509SignatureGenerator.CreateForECDsa(issuer.GetECDsaPrivateKey()!),
                EndAfter(-100), EndAfter(days), Guid.NewGuid().ToByteArray()).CopyWithPrivateKey(key);
    }
}
