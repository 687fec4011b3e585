using System.Diagnostics;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Orleans.Connections.Security;

namespace Orleans.Raft.Seeds;

/// <summary>Runs a pipeline's steps as Orleans' connection middleware, and its TLS with Orleans' TLS package.</summary>
internal sealed class MiddlewarePipeline(IConnectionBuilder builder) : IConnectionPipeline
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

    public void Use(Func<IPeerConnection, Func<Task>, Task> step) =>
        builder.Use(next => connection => step(new Peer(connection), () => next(connection)));

    public void AcceptTls(ClusterTls tls, TlsPeer expected, Action<IPeerConnection, string> failed) =>
        Watch(tls, expected, failed).UseServerTls(Options);

    public void ConnectWithTls(ClusterTls tls, Action<IPeerConnection, string> failed) =>
        Watch(tls, TlsPeer.Silo, failed).UseClientTls(Options);

    private IConnectionBuilder Watch(ClusterTls tls, TlsPeer expected, Action<IPeerConnection, string> failed) =>
        builder.Use(next => async connection =>
        {
            TlsHandshake handshake = tls.Begin(expected);
            connection.Features.Set(handshake);
            await next(connection);
            // Orleans does not throw when a handshake fails. It sets this feature when one succeeds.
            if (connection.Features.Get<ITlsApplicationProtocolFeature>() is null)
                failed(new Peer(connection), handshake.Problem);
        });

    internal sealed class Peer(ConnectionContext connection) : IPeerConnection
    {
        public IDuplexPipe Transport { get => connection.Transport; set => connection.Transport = value; }

        public EndPoint? RemoteEndPoint => connection.RemoteEndPoint;

        public TlsHandshake? Handshake => connection.Features.Get<TlsHandshake>();

        public CancellationToken Closed => connection.ConnectionClosed;

        public void Abort(string reason) => connection.Abort(new ConnectionAbortedException(reason));
    }
}
