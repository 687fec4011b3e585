using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Raft.Common;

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
internal sealed partial class TlsHandshake(ClusterTls tls, TlsPeer expected)
{
    private const SslProtocols Protocols = SslProtocols.Tls12 | SslProtocols.Tls13;

    private readonly TlsCertificates? _certificates = tls.Authority?.Certificates;
    private string? _refusal;

    /// <summary>The other end's trusted certificate; null if it has shown none.</summary>
    public X509Certificate2? Peer { get; private set; }

    public bool IsSilo => Key?.IsSecret ?? (Peer is { } peer && _certificates!.WhyNoSilo(peer) is null);

    /// <summary>Whether the handshake has failed for a reason that another attempt cannot change.</summary>
    public bool HasRefused => _refusal is not null && !_isTemporary;

    /// <summary>Why the handshake failed, if it did.</summary>
    private string Problem => _refusal ?? (_certificates is not null
        ? "the TLS handshake failed; check that both ends use TLS and trust each other's certificates"
        : "the TLS handshake failed. The other end may be stopping or overloaded, or use no TLS. "
            + "To close an open cluster, see docs/operate/security.md");

    public string Caller => Key is { } key ? key.IsSecret ? "the secret" : $"the token {key.Id}"
        : Peer is { } peer ? CertificateNames.Describe(peer) : "no certificate";

    /// <summary>Whether the first bytes of a connection, one or more, can be a TLS handshake record.</summary>
    public static bool Begins(ReadOnlySpan<byte> bytes) => bytes is [0x16] or [0x16, 0x03, ..];

    /// <param name="plain">Belongs to the result, and is closed if the handshake fails.</param>
    /// <exception cref="AuthenticationException">The handshake has failed; the message says why.</exception>
    public Task<SslStream> AcceptAsync(Stream plain, CancellationToken token)
    {
        var received = new HandshakeRecorder(plain, isCaller: false);
        return SecureAsync(received, async stream =>
        {
            await stream.AuthenticateAsServerAsync(
                (_, hello, _, _) => ChooseAsync(hello.ServerName, token), state: null, token);
            if (_refusal is not null) throw new AuthenticationException();
            if (Key is not null) await CheckProofAsync(stream, received, token);
        }, token);
    }

    /// <inheritdoc cref="AcceptAsync"/>
    public Task<SslStream> ConnectAsync(Stream plain, CancellationToken token)
    {
        var sent = new HandshakeRecorder(plain, isCaller: true);
        return SecureAsync(sent, async stream =>
        {
            await stream.AuthenticateAsClientAsync(AsClient(), token);
            if (Key is null) return;
            await stream.WriteAsync(EncodeProof(sent), token);
            await stream.FlushAsync(token);
            byte[] answer = new byte[1];
            await stream.ReadExactlyAsync(answer, token);
            TakeAnswer(answer[0]);
        }, token);
    }

    /// <summary>Like <see cref="ConnectAsync"/>, with blocking calls only.</summary>
    public SslStream Connect(Stream plain)
    {
        var sent = new HandshakeRecorder(plain, isCaller: true);
        return SecureAsync(sent, stream =>
        {
            stream.AuthenticateAsClient(AsClient());
            if (Key is null) return Task.CompletedTask;
            stream.Write(EncodeProof(sent));
            byte[] answer = new byte[1];
            stream.ReadExactly(answer);
            TakeAnswer(answer[0]);
            return Task.CompletedTask;
        }, CancellationToken.None).GetAwaiter().GetResult();
    }

    /// <summary>Sets up a silo's side for callers with certificates of its authority.</summary>
    public SslServerAuthenticationOptions AsServer(SslServerAuthenticationOptions options)
    {
        options.ServerCertificateContext = _certificates!.Own;
        // This only asks for a certificate. The callback decides whether one is needed.
        options.ClientCertificateRequired = true;
        options.CertificateChainPolicy = _certificates.CreatePolicy(TlsCertificates.ClientUse);
        options.RemoteCertificateValidationCallback = Accepts;
        options.EnabledSslProtocols = Protocols;
        // A resumed session does not include the intermediate certificates that validation needs.
        options.AllowTlsResume = false;
        return options;
    }

    private SslClientAuthenticationOptions AsClient() => new()
    {
        TargetHost = HostName,
        ClientCertificateContext = _certificates?.Own,
        CertificateChainPolicy = (_certificates ?? TlsCertificates.None).CreatePolicy(TlsCertificates.ServerUse),
        RemoteCertificateValidationCallback = AcceptsSilo,
        EnabledSslProtocols = Protocols,
        AllowTlsResume = false,
        AllowRenegotiation = false,
    };

    private async Task<SslStream> SecureAsync(
        HandshakeRecorder plain, Func<SslStream, Task> shakeHands, CancellationToken token)
    {
        var secured = new SslStream(plain);
        try
        {
            await shakeHands(secured);
            plain.End();
            return secured;
        }
        catch (Exception failure) when (failure is AuthenticationException or IOException or CryptographicException
            or OperationCanceledException or ObjectDisposedException)
        {
            await secured.DisposeAsync();
            token.ThrowIfCancellationRequested();
            throw new AuthenticationException(Problem, failure);
        }
    }

    private bool AcceptsSilo(object sender, X509Certificate? shown, X509Chain? chain, SslPolicyErrors errors)
    {
        Key = shown is X509Certificate2 silo ? _keys.FirstOrDefault(key => key.IsOf(silo)) : null;
        _bindsProof = shown?.Subject == $"CN={SharedKey.SiloName}";
        if (Key is not null) return true;
        if (_certificates is not null && (_keys.Count == 0 || shown?.Subject != $"CN={NotReady}"))
            return Accepts(sender, shown, chain, errors);
        _refusal = WhyNoKey(shown as X509Certificate2);
        return false;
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
        else if (expected == TlsPeer.Silo && _certificates!.WhyNoSilo(peer) is { } why)
            _refusal = $"its {CertificateNames.Describe(peer)} is not a silo's: {why}";
        else Peer = X509CertificateLoader.LoadCertificate(peer.RawDataMemory.Span);
        return _refusal is null;
    }
}
