using System.Security.Cryptography.X509Certificates;

namespace Orleans.Raft.Common;

/// <summary>When a certificate stops working: at the earliest end in its chain, the root included.</summary>
/// <param name="Authority">The authority that ends first; null if the certificate itself does.</param>
/// <param name="WarnsFrom">When the certificate or that authority enters the last tenth of its lifetime.</param>
internal sealed record ChainEnd(DateTimeOffset End, string? Authority, DateTimeOffset WarnsFrom)
{
    /// <summary>Null for a client without a certificate.</summary>
    public static ChainEnd? Of(TlsCertificates certificates)
    {
        if (certificates.Own is not { TargetCertificate: var own } context) return null;
        using var chain = new X509Chain { ChainPolicy = certificates.CreatePolicy() };
        chain.ChainPolicy.ExtraStore.AddRange(context.IntermediateCertificates.ToArray());
        // A client's root need not be among those that it trusts. The chain then has the links that are known.
        _ = chain.Build(own);
        X509Certificate2 first = chain.ChainElements.Select(link => link.Certificate).Prepend(own)
            .MinBy(certificate => certificate.NotAfter.ToUniversalTime())!;
        return new ChainEnd(first.NotAfter.ToUniversalTime(), ReferenceEquals(first, own) ? null : first.Subject,
            new[] { own, first }.Min(LastTenth));
    }

    private static DateTime LastTenth(X509Certificate2 certificate) =>
        certificate.NotAfter.ToUniversalTime() - (certificate.NotAfter - certificate.NotBefore) / 10;
}
