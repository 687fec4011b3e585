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

    public string Id => id;

    public ReadOnlySpan<byte> ServerKey => serverKey;

    public ReadOnlySpan<byte> ProofHash => proofHash;

    /// <summary>Whether this is a cluster's secret, whose holder is a silo or an administrator.</summary>
    public bool IsSecret { get; private init; }

    /// <summary>Empty for a stored token, so that the store cannot give a token away.</summary>
    public ReadOnlyMemory<byte> Proof { get; init; }

    public SslStreamCertificateContext Certificate => field ??= SelfSign("silo", ECDsa.Create(new ECParameters
    {
        Curve = ECCurve.NamedCurves.nistP256,
        D = serverKey,
    }));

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

    public bool IsOf(X509Certificate2 shown) => shown.PublicKey.ExportSubjectPublicKeyInfo().AsSpan()
        .SequenceEqual(Certificate.TargetCertificate.PublicKey.ExportSubjectPublicKeyInfo());

    public bool IsProvenBy(ReadOnlySpan<byte> proof) =>
        CryptographicOperations.FixedTimeEquals(SHA256.HashData(proof), proofHash);
}
