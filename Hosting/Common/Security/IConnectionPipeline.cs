using System.IO.Pipelines;
using System.Net;

namespace Orleans.Raft.Common;

/// <summary>
/// The steps that one kind of Orleans' connections passes before Orleans reads from them, in the order of the calls.
/// TLS, tokens and access rules use only this interface. The folder <c>Connections</c> implements it with
/// Orleans' connection middleware, which Orleans 11 removes.
/// </summary>
internal interface IConnectionPipeline
{
    /// <param name="step">Gets the connection, and a function that runs the later steps until the connection ends.
    /// It refuses the connection by not calling that function.</param>
    void Use(Func<IPeerConnection, Func<Task>, Task> step);
}

/// <summary>A connection to a silo or a client, as a step of an <see cref="IConnectionPipeline"/> sees it.</summary>
internal interface IPeerConnection
{
    /// <summary>
    /// A step may replace the pipes for the later steps, and must put them back when those have ended.
    /// </summary>
    IDuplexPipe Transport { get; set; }

    EndPoint? RemoteEndPoint { get; }

    /// <summary>Null for the connections of Orleans' test cluster, which stay in memory.</summary>
    EndPoint? LocalEndPoint { get; }

    /// <summary>Null unless an earlier step has begun TLS.</summary>
    TlsHandshake? Handshake { get; set; }

    CancellationToken Closed { get; }

    void Abort(string reason);
}
