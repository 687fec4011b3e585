using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Common;

/// <summary>
/// What both ends of a connection derive from a secret or a token. The silo proves that it has the server's key by
/// TLS. The caller then sends its proof through that connection. Thread-safe.
/// </summary>
/// <param name="serverKey">A private key on the curve P-256.</param>
internal sealed class SharedKey(string id, byte[] serverKey, byte[] proofHash)
{
    public const int Bytes = 32;

    /// <summary>The name in the certificate of a silo that accepts a proof from <see cref="Bind"/>.</summary>
    public const string SiloName = "silo 2";

    private SslStreamCertificateContext? _certificate;

    public string Id => id;

    public ReadOnlySpan<byte> ServerKey => serverKey;

    public ReadOnlySpan<byte> ProofHash => proofHash;

    /// <summary>Whether this is a cluster's secret, whose holder is a silo or an administrator.</summary>
    public bool IsSecret { get; private init; }

    /// <summary>Empty for a stored token, so that the store cannot give a token away.</summary>
    public ReadOnlyMemory<byte> Proof { get; init; }

    /// <summary>Only a silo may use this. On Windows it needs a user profile, and writes the key to a file.</summary>
    public SslStreamCertificateContext Certificate => _certificate ??= SelfSign(SiloName, CreateServerKey());

    public bool HasCertificate => _certificate is not null;

    private byte[] PublicKey
    {
        get
        {
            if (field is not null) return field;
            using ECDsa key = CreateServerKey();
            return field = key.ExportSubjectPublicKeyInfo();
        }
    }

    public static SharedKey Of(SecretText text, bool isSecret)
    {
        byte[] key = text.DeriveKey("server key", Bytes), proof = text.DeriveKey("proof", Bytes);
        key[0] &= 0x7F; // A private key must be below the curve's order, which has its highest bit set.
        return new SharedKey(text.Id, key, SHA256.HashData(proof)) { IsSecret = isSecret, Proof = proof };
    }

    /// <summary>Callers compare only the public key, so the dates mean nothing and no clock matters.</summary>
    /// <param name="key">Is disposed of.</param>
    public static SslStreamCertificateContext SelfSign(string name, ECDsa key)
    {
        using (key)
        {
            X509Certificate2 own = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256)
                .CreateSelfSigned(DateTimeOffset.UnixEpoch.AddYears(30), DateTimeOffset.UnixEpoch.AddYears(1000));
            return SslStreamCertificateContext.Create(CertificateFiles.ForTls(own), null, offline: true);
        }
    }

    public bool IsOf(X509Certificate2 shown) =>
        shown.PublicKey.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(PublicKey);

    /// <summary>
    /// Masks a proof so that it is valid on one connection only, as SCRAM does (RFC 5802 §3). A second call with the
    /// same <paramref name="handshake"/> removes the mask.
    /// </summary>
    /// <param name="handshake">The bytes that the caller has sent in its TLS handshake.</param>
    public byte[] Bind(ReadOnlySpan<byte> proof, ReadOnlySpan<byte> handshake)
    {
        byte[] masked = HMACSHA256.HashData(proofHash, handshake);
        for (int i = 0; i < Bytes; i++) masked[i] ^= proof[i];
        return masked;
    }

    public bool IsProvenBy(ReadOnlySpan<byte> proof) =>
        CryptographicOperations.FixedTimeEquals(SHA256.HashData(proof), proofHash);

    private ECDsa CreateServerKey() =>
        ECDsa.Create(new ECParameters { Curve = ECCurve.NamedCurves.nistP256, D = serverKey });
}
