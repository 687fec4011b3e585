using System.Net;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>The client at the other end of a gateway's connection, or of an HTTP request.</summary>
/// <param name="tls">Null without TLS.</param>
/// <param name="token">The text that the caller has sent as its token, if any.</param>
/// <param name="isTrusted">Whether the caller gets <see cref="AccessRules.Everybody"/>.</param>
internal sealed class GatewayCaller(
    AccessRules rules, EndPoint? address, TlsHandshake? tls, string? token, bool isTrusted = true)
{
    private readonly string? _hash = token is null ? null : AccessRules.Hash(token);
    private readonly SharedKey? _key = tls?.Key ?? rules.Prove(token);
    private readonly Access _named = rules.OfName(tls?.Peer);

    public EndPoint? Address => address;

    /// <summary>The secret or token that the caller has proven.</summary>
    public SharedKey? Key => _key;

    /// <summary>Is the same on all silos for callers with the same credentials, and reveals no token.</summary>
    public string Identity => field ??= $"{_key?.Id ?? _hash} {(tls is { Peer: not null } ? tls.Caller : "")}";

    /// <summary>The access of the caller's token or secret. It changes when a token is added or revoked.</summary>
    public Access OfToken => _key is null ? rules.OfToken(_hash) : rules.OfKey(_key);

    /// <summary>A token that may only read never gives more, even where callers need no token.</summary>
    public Access Access => _key is not null && tls?.Peer is null
        ? OfToken
        : Max(OfToken, Max(_named, isTrusted && _key is null ? rules.Everybody : Access.None));

    /// <summary>Describes the caller's certificate and token, without revealing the token.</summary>
    public string Credentials => (tls is { Key: null } ? $"{tls.Caller} and " : "") + OfToken switch
    {
        _ when _key is { IsSecret: true } => "the secret",
        Access.Administration => "an administrator's token",
        Access.Data => "an application's token",
        Access.Read => "a token for reading",
        _ => _key is not null ? "a revoked token" : _hash is null ? "no token" : "an unknown token",
    } + (_key is { IsSecret: false } ? $" ({_key.Id})" : "");

    public override string ToString() => $"{address} with {Credentials}";

    private static Access Max(Access left, Access right) => left > right ? left : right;
}
