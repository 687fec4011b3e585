using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orleans.Raft.Common;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>The formats of certificate files, and what happens when the files change.</summary>
public sealed class CertificateFileTests : IDisposable
{
    private readonly TestAuthority _authority = new();
    private readonly LoggedLines _log = new();

    [Testing.UnixTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void One_file_with_chain_and_key_opens_only_with_its_password(bool isPfx)
    {
        using X509Certificate2 own = _authority.Issue("silo-1");
        using X509Certificate2 issuer = X509CertificateLoader.LoadCertificate(_authority.Issuer.RawData);
        X509Certificate2Collection chain = [own, issuer];
        var cipher = new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 10);
        string path = _authority.NewPath();
        if (isPfx) File.WriteAllBytes(path, chain.ExportPkcs12(cipher, "open up"));
        else File.WriteAllLines(path, [own.GetECDsaPrivateKey()!.ExportEncryptedPkcs8PrivateKeyPem("open up", cipher),
            chain.ExportCertificatePems()]);
        var options = new OrleansRaftSiloSecurityOptions
        {
            TlsCa = _authority.Ca,
            TlsCert = path,
            TlsPasswordFile = _authority.Write("open up\n"),
        };
        SslStreamCertificateContext shown =
            new AuthorityTls(options, isSilo: true).Certificates.Own!;
        Assert.Equal([own, issuer], shown.IntermediateCertificates.Prepend(shown.TargetCertificate));

        (options.TlsPasswordFile, options.TlsPassword) = (null, "secret");
        Assert.Contains("TlsPassword", Refusal(options));
        Assert.DoesNotContain("secret", Refusal(options));
    }

    [Fact]
    public void A_silo_does_not_start_with_a_certificate_that_others_would_refuse()
    {
        Assert.Contains("valid only from", Refusal(_authority.Options("silo-1", days: -1)));
        Assert.Contains("key usage", Refusal(_authority.Options("silo-1", onlyUse: TlsCertificates.ServerUse)));
        Assert.Contains("TlsSiloNames", Refusal(_authority.Options("shop")));
        using var other = new TestAuthority();
        OrleansRaftTlsOptions foreign = other.Options("silo-1");
        foreign.TlsCa = _authority.Ca;
        Assert.Contains("root in TlsCa", Refusal(foreign));
    }

    [Fact]
    public void The_old_certificate_and_key_stay_in_use_until_both_new_files_are_complete()
    {
        OrleansRaftTlsOptions used = _authority.Options("silo-1"), next = _authority.Options("silo-1", days: 200);
        var tls = new AuthorityTls(used, isSilo: true);
        string chain = File.ReadAllText(next.TlsCert!);
        File.Copy(next.TlsKey!, used.TlsKey!, overwrite: true);
        RequireEnd(tls, 100);
        RequireEnd(tls, 100);
        Assert.Single(_log.With("stay in use", "TlsKey"));
        File.Delete(used.TlsCert!);
        RequireEnd(tls, 100);
        int leafEnd = chain.LastIndexOf("-----BEGIN", StringComparison.Ordinal);
        foreach (int length in (int[])[0, 100, leafEnd, chain.Length - 9])
        {
            File.WriteAllText(used.TlsCert!, chain[..length]);
            RequireEnd(tls, 100);
        }
        File.WriteAllText(used.TlsCert!, chain);
        RequireEnd(tls, 200);
    }

    [Testing.UnixFact]
    public void Swapping_a_symbolic_link_loads_the_new_certificate_and_authority()
    {
        using var other = new TestAuthority();
        string link = _authority.NewPath();
        Publish(_authority.Options("silo-1"));
        var tls = new AuthorityTls(new OrleansRaftSiloSecurityOptions
        {
            TlsCert = $"{link}/tls.crt",
            TlsKey = $"{link}/tls.key",
            TlsCa = $"{link}/ca.crt",
        }, isSilo: true);
        Directory.Delete(link);
        Publish(other.Options("silo-1", days: 200));
        RequireEnd(tls, 200);

        void Publish(OrleansRaftTlsOptions files)
        {
            string folder = Directory.CreateDirectory(_authority.NewPath()).FullName;
            File.Copy(files.TlsCert!, $"{folder}/tls.crt");
            File.Copy(files.TlsKey!, $"{folder}/tls.key");
            File.Copy(files.TlsCa!, $"{folder}/ca.crt");
            Directory.CreateSymbolicLink(link, folder);
        }
    }

    [Theory]
    [InlineData(3, 1)]
    [InlineData(50, 0)]
    public void A_certificate_close_to_expiry_is_logged_but_not_at_every_check(int days, int warnings)
    {
        var tls = new AuthorityTls(_authority.Options("silo-1", days), isSilo: true);
        RequireEnd(tls, days);
        RequireEnd(tls, days);
        Assert.Equal(warnings, _log.With("valid only until").Count());
    }

    [Testing.UnixTheory]
    [InlineData(1000, 2, "CN=issuer-", 1)]
    [InlineData(2, 1000, "CN=root-", 1)]
    [InlineData(1000, 50, "CN=issuer-", 0)]
    public void An_authority_that_expires_first_is_reported_by_name(int root, int intermediate, string name, int warnings)
    {
        using var authority = new TestAuthority(root, intermediate);
        var tls = new AuthorityTls(authority.Options("silo-1"), isSilo: true);
        RequireEnd(tls, Math.Min(root, intermediate));
        Assert.Contains(name, tls.Notice);
        Assert.Equal(warnings, _log.With("valid only until", name).Count());
        Assert.Null(new AuthorityTls(_authority.Options("silo-1"), isSilo: true).Notice);
    }

    [Fact]
    public void A_key_in_the_traditional_encrypted_form_is_refused_with_the_command_that_converts_it()
    {
        OrleansRaftTlsOptions options = _authority.Options("silo-1");
        options.TlsPassword = "open up";
        options.TlsKey = _authority.Write("-----BEGIN EC PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n"
            + $"DEK-Info: AES-256-CBC,{new string('0', 32)}\n\nAAAA\n-----END EC PRIVATE KEY-----\n");
        Assert.Contains("openssl pkcs8 -topk8", Refusal(options));
    }

    public void Dispose() => _authority.Dispose();

    private static string Refusal(OrleansRaftTlsOptions options) =>
        Assert.Throws<SecuritySettingException>(() => new AuthorityTls(options, isSilo: true)).ToString();

    private void RequireEnd(AuthorityTls tls, int days)
    {
        tls.Refresh(_log);
        tls.Refresh(_log);
        Assert.Equal(TestAuthority.EndAfter(days), tls.CertificateEnd);
    }
}
