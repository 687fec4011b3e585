using System.Diagnostics;
using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Orleans.Connections.Security;

namespace Orleans.Raft.Seeds;

/// <summary>
/// Adds Orleans' TLS middleware to connections. Later middleware finds the <see cref="TlsHandshake"/> among the
/// connection's features.
/// </summary>
internal static class TlsConnections
{
    // With NoCertificate, Orleans installs no validation callback, and each handshake can bring its own.
    private static readonly TlsOptions Options = new()
    {
        RemoteCertificateMode = RemoteCertificateMode.NoCertificate,
        // Orleans requires a certificate selector, but it is never called. The handshake replaces it, because a
        // selector cannot supply intermediate certificates.
        LocalServerCertificateSelector = (_, _) => throw new UnreachableException(),
        OnAuthenticateAsServer = (connection, options) => connection.Features.GetRequiredFeature<TlsHandshake>()
            .AsServer((SslServerAuthenticationOptions)options.SslServerAuthenticationOptions),
        OnAuthenticateAsClient = (connection, options) => connection.Features.GetRequiredFeature<TlsHandshake>()
            .AsClient((SslClientAuthenticationOptions)options.SslClientAuthenticationOptions),
    };

    public static void AcceptTls(this IConnectionBuilder builder, ClusterTls tls, TlsPeer expected,
        Action<ConnectionContext, string> failed) => Watch(builder, tls, expected, failed).UseServerTls(Options);

    public static void ConnectWithTls(this IConnectionBuilder builder, ClusterTls tls,
        Action<ConnectionContext, string> failed) => Watch(builder, tls, TlsPeer.Silo, failed).UseClientTls(Options);

    private static IConnectionBuilder Watch(IConnectionBuilder builder, ClusterTls tls, TlsPeer expected,
        Action<ConnectionContext, string> failed) => builder.Use(next => async connection =>
    {
        TlsHandshake handshake = tls.Begin(expected);
        connection.Features.Set(handshake);
        await next(connection);
        // Orleans does not throw when a handshake fails. It sets this feature when one succeeds.
        if (connection.Features.Get<ITlsApplicationProtocolFeature>() is null) failed(connection, handshake.Problem);
    });
}
