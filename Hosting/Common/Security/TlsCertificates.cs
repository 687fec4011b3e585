using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Raft.Common;

/// <summary>A process's own certificate and the roots and names that it trusts, as loaded at one moment. The
/// certificates are not disposed of when new ones replace them, because handshakes may still use them.</summary>
/// <param name="Own">Null for a client without a certificate.</param>
internal sealed record TlsCertificates(
    SslStreamCertificateContext? Own, X509Certificate2Collection Roots, CertificateNames SiloNames)
{
    public const string ServerUse = "1.3.6.1.5.5.7.3.1";
    public const string ClientUse = "1.3.6.1.5.5.7.3.2";

    /// <summary>Trusts nobody.</summary>
    public static TlsCertificates None { get; } = new(null, [], new CertificateNames("", null));

    public static string DescribeErrors(X509Chain? chain) =>
        string.Join(", ", (chain?.ChainStatus ?? []).Select(error => error.Status switch
        {
            X509ChainStatusFlags.NotTimeValid => "it has expired or is not valid yet",
            X509ChainStatusFlags.NotValidForUsage => "its extended key usage lacks serverAuth or clientAuth",
            X509ChainStatusFlags.PartialChain or X509ChainStatusFlags.UntrustedRoot =>
                "its chain does not lead to a root in TlsCa",
            _ => error.StatusInformation.Trim(),
        }).Distinct());

    /// <summary>Trusts only <see cref="Roots"/>, and fetches nothing from addresses that a certificate names.</summary>
    public X509ChainPolicy CreatePolicy(params string[] uses)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(Roots);
        foreach (string use in uses) policy.ApplicationPolicy.Add(new Oid(use));
        return policy;
    }

    /// <summary>Why a trusted certificate is not a silo's; null if it is.</summary>
    public string? WhyNoSilo(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
            .Any(uses => uses.EnhancedKeyUsages[ServerUse] is null) ? "its extended key usage lacks serverAuth"
        : SiloNames.IsSet && !SiloNames.Match(certificate) ? "none of its names is in TlsSiloNames"
        : null;

    /// <summary>Throws if silos with the same settings would refuse this process as a silo.</summary>
    public void RequireSilo()
    {
        using var chain = new X509Chain { ChainPolicy = CreatePolicy(ServerUse, ClientUse) };
        chain.ChainPolicy.ExtraStore.AddRange(Own!.IntermediateCertificates.ToArray());
        X509Certificate2 own = Own.TargetCertificate;
        if ((chain.Build(own) ? WhyNoSilo(own) : DescribeErrors(chain)) is { } why)
            throw new SecuritySettingException(nameof(OrleansRaftTlsOptions.TlsCert),
                $"holds {CertificateNames.Describe(own)}, which other silos would refuse: {why}");
    }
}
