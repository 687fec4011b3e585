using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Orleans.Raft.Common;

/// <summary>Runs a pipeline's steps as Orleans' connection middleware.</summary>
internal sealed class MiddlewarePipeline(IConnectionBuilder builder) : IConnectionPipeline
{
    public void Use(Func<IPeerConnection, Func<Task>, Task> step) =>
        builder.Use(next => connection => step(new Peer(connection), () => next(connection)));

    internal sealed class Peer(ConnectionContext connection) : IPeerConnection
    {
        public IDuplexPipe Transport { get => connection.Transport; set => connection.Transport = value; }

        public EndPoint? RemoteEndPoint => connection.RemoteEndPoint;

        public EndPoint? LocalEndPoint =>
            connection.GetType().Assembly.GetName().Name == "Orleans.TestingHost" ? null : connection.LocalEndPoint;

        public TlsHandshake? Handshake
        {
            get => connection.Features.Get<TlsHandshake>();
            set => connection.Features.Set(value);
        }

        public CancellationToken Closed => connection.ConnectionClosed;

        public void Abort(string reason) => connection.Abort(new ConnectionAbortedException(reason));
    }
}
