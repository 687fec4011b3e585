using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Raft.Seeds;

/// <summary>Who the other end of a connection must be.</summary>
internal enum TlsPeer
{
    Silo,

    /// <summary>Any holder of a trusted certificate.</summary>
    Certified,

    /// <summary>Any caller. If it shows a certificate, that certificate must be trusted.</summary>
    Anybody,
}

/// <summary>Sets up the handshake of one connection, checks the other end, and remembers who that is.</summary>
internal sealed class TlsHandshake(TlsCertificates certificates, TlsPeer expected)
{
    public const string NoTls = "it does not use TLS";

    private const SslProtocols Protocols = SslProtocols.Tls12 | SslProtocols.Tls13;

    private string? _refusal;

    /// <summary>The other end's trusted certificate; null if it has shown none.</summary>
    public X509Certificate2? Peer { get; private set; }

    public bool IsSilo => Peer is { } peer && certificates.WhyNoSilo(peer) is null;

    /// <summary>Whether this end has refused the other. A handshake can also fail by a timeout.</summary>
    public bool HasRefused => _refusal is not null;

    /// <summary>Why the handshake failed, if it did.</summary>
    public string Problem => _refusal
        ?? "the TLS handshake failed; check that both ends use TLS and trust each other's certificates";

    public string Caller => Peer is { } peer ? CertificateNames.Describe(peer) : "no certificate";

    /// <summary>Whether the first bytes of a connection, one or more, can be a TLS handshake record.</summary>
    public static bool Begins(ReadOnlySpan<byte> bytes) => bytes is [0x16] or [0x16, 0x03, ..];

    public SslServerAuthenticationOptions AsServer(SslServerAuthenticationOptions options)
    {
        options.ServerCertificateSelectionCallback = null;
        options.ServerCertificateContext = certificates.Own;
        // This only asks for a certificate. The callback decides whether one is needed.
        options.ClientCertificateRequired = true;
        options.CertificateChainPolicy = certificates.CreatePolicy(TlsCertificates.ClientUse);
        options.RemoteCertificateValidationCallback = Accepts;
        options.EnabledSslProtocols = Protocols;
        // A resumed session does not include the intermediate certificates that validation needs.
        options.AllowTlsResume = false;
        return options;
    }

    public SslClientAuthenticationOptions AsClient(SslClientAuthenticationOptions options)
    {
        options.TargetHost = "";
        options.ClientCertificateContext = certificates.Own;
        options.CertificateChainPolicy = certificates.CreatePolicy(TlsCertificates.ServerUse);
        options.RemoteCertificateValidationCallback = Accepts;
        options.EnabledSslProtocols = Protocols;
        options.AllowTlsResume = false;
        options.AllowRenegotiation = false;
        return options;
    }

    private bool Accepts(object sender, X509Certificate? shown, X509Chain? chain, SslPolicyErrors errors)
    {
        if (shown is not X509Certificate2 peer)
        {
            if (expected != TlsPeer.Anybody) _refusal = "it showed no certificate";
        }
        // Orleans connects to IP addresses, so TlsSiloNames takes the place of the host name.
        else if ((errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) != SslPolicyErrors.None)
            _refusal = $"its {CertificateNames.Describe(peer)} is not trusted: {TlsCertificates.DescribeErrors(chain)}";
        else if (expected == TlsPeer.Silo && certificates.WhyNoSilo(peer) is { } why)
            _refusal = $"its {CertificateNames.Describe(peer)} is not a silo's: {why}";
        else Peer = X509CertificateLoader.LoadCertificate(peer.RawDataMemory.Span);
        return _refusal is null;
    }
}
