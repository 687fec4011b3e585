using System.Buffers.Binary;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Raft.Common;

// The handshake with a secret or a token:
// 1. The caller puts the ids of its keys into the host name that it asks for.
// 2. The silo presents the certificate of the first key that it has too, and the caller compares its public key.
// 3. Inside TLS, the caller sends its Closing as one byte, with the flag IsBound. The key's proof follows, bound to the
//    bytes of the caller's handshake, and then their number in two little-endian bytes. Version 0.8.0 sends and expects
//    the bare proof, without flag and number. The name in a silo's certificate says which form it accepts.
// 4. The silo checks the proof, and answers with its own Closing.
internal sealed partial class TlsHandshake
{
    private const string Domain = ".orleans-raft";

    private const byte IsBound = 0x80;

    // A silo that has no fitting key presents a certificate with one of these names. Anybody can do that, so the name
    // only chooses the caller's message.
    private const string NoSecret = "no secret", OtherSecret = "another secret", NotReady = "not ready";

    private static readonly Dictionary<string, Lazy<SslStreamCertificateContext>> s_refusals =
        new[] { NoSecret, OtherSecret, NotReady }.ToDictionary(name => name, name =>
            new Lazy<SslStreamCertificateContext>(() =>
                SharedKey.SelfSign(name, ECDsa.Create(ECCurve.NamedCurves.nistP256))));

    private readonly IReadOnlyList<SharedKey> _keys = tls.OwnKeys;
    private bool _isTemporary;
    private bool _bindsProof;

    /// <summary>The key that both ends have; null if they use certificates of an authority.</summary>
    public SharedKey? Key { get; private set; }

    private string HostName => _keys.Count == 0 ? "" : string.Join('.', _keys.Select(key => key.Id)) + Domain;

    private byte[] EncodeProof(HandshakeRecorder sent)
    {
        byte closing = (byte)tls.Closing.Announced;
        if (!_bindsProof) return [closing, .. Key!.Proof.Span];
        byte[] message = [(byte)(closing | IsBound), .. Key!.Bind(Key.Proof.Span, sent.Recorded), 0, 0];
        BinaryPrimitives.WriteUInt16LittleEndian(message.AsSpan(^sizeof(ushort)..), (ushort)sent.Recorded.Length);
        return message;
    }

    private async ValueTask<SslServerAuthenticationOptions> ChooseAsync(string host, CancellationToken token)
    {
        string[] ids = host.EndsWith(Domain, StringComparison.Ordinal) ? host[..^Domain.Length].Split('.') : [];
        try
        {
            Key = _keys.FirstOrDefault(key => ids.Contains(key.Id))
                ?? (ids is [var id] && expected != TlsPeer.Silo ? await tls.FindToken(id, token) : null);
        }
        catch (TimeoutException)
        {
            _isTemporary = true;
        }
        if (Key is not null) return Presenting(Key.Certificate);
        if (_certificates is not null && !_isTemporary) return AsServer(new());
        _refusal = _isTemporary ? "it has another secret, or a token that this silo cannot check yet"
            : ids is [] ? "it uses TLS with certificates, and this silo has no TlsCert"
            : _keys.Count == 0 ? "it has a secret or an unknown token, and this silo has no secret"
            : "it has another secret, or a token that is unknown or revoked";
        return Presenting(s_refusals[_isTemporary ? NotReady : _keys.Count == 0 ? NoSecret : OtherSecret].Value);

        static SslServerAuthenticationOptions Presenting(SslStreamCertificateContext certificate) =>
            new() { ServerCertificateContext = certificate, EnabledSslProtocols = Protocols, AllowTlsResume = false };
    }

    private async Task CheckProofAsync(SslStream stream, HandshakeRecorder received, CancellationToken token)
    {
        byte[] message = new byte[1 + SharedKey.Bytes];
        await stream.ReadExactlyAsync(message, token);
        byte[] proof = message[1..];
        if ((message[0] & IsBound) != 0)
        {
            byte[] length = new byte[sizeof(ushort)];
            await stream.ReadExactlyAsync(length, token);
            proof = Key!.Bind(proof, received.First(BinaryPrimitives.ReadUInt16LittleEndian(length)));
        }
        if (!Key!.IsProvenBy(proof))
            throw new AuthenticationException(_refusal = "it names a secret or a token that it does not have");
        if (Key.IsSecret && expected == TlsPeer.Silo) tls.Closing.Follow((Closing)(message[0] & ~IsBound));
        await stream.WriteAsync(new[] { (byte)tls.Closing.Value }, token);
        await stream.FlushAsync(token);
    }

    private void TakeAnswer(byte closing)
    {
        if (Key!.IsSecret) tls.Closing.Follow((Closing)closing);
    }

    /// <summary>Why a silo has presented none of this caller's keys.</summary>
    private string WhyNoKey(X509Certificate2? shown)
    {
        string? name = shown?.GetNameInfo(X509NameType.SimpleName, forIssuer: false);
        // A silo knows its secrets from its start. Only a token, or this caller's certificate, can succeed later.
        _isTemporary = name == NotReady && (!_keys[0].IsSecret || _certificates is not null);
        return (name, _keys[0].IsSecret) switch
        {
            (NotReady, _) when _isTemporary => "it cannot read the cluster's tokens yet",
            (_, false) => "it does not know the token in OrleansRaft:Token, or that token is revoked",
            (NoSecret, _) => "it has no secret, but OrleansRaft:Secret is set here",
            _ => "its secret differs from OrleansRaft:Secret here",
        };
    }
}
