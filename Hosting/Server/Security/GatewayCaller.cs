using System.Net;
using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>The client at the other end of a gateway's connection.</summary>
/// <param name="tls">Null without TLS.</param>
internal sealed class GatewayCaller(AccessRules rules, EndPoint? address, TlsHandshake? tls, string? token)
{
    private readonly string? _hash = token is null ? null : AccessRules.Hash(token);
    private readonly Access _certified = rules.OfCertificate(tls?.Peer);

    public EndPoint? Address => address;

    /// <summary>Changes when the caller's token is added to a file or removed from it.</summary>
    public Access Access => (Access)Math.Max((int)_certified, (int)rules.OfToken(_hash));

    /// <summary>Describes the caller's certificate and token, without revealing the token.</summary>
    public string Credentials => (tls is null ? "" : $"{tls.Caller} and ") + rules.OfToken(_hash) switch
    {
        Access.Administration => "an administrator's token",
        Access.Data => "a token for data",
        _ => _hash is null ? "no token" : "an unknown token",
    };

    public override string ToString() => $"{address} with {Credentials}";
}
