using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Common;

/// <summary>Runs the later steps of one of Orleans' connections inside TLS.</summary>
internal static class TlsSteps
{
    /// <summary>Two of TLS's largest records.</summary>
    private const int BufferBytes = 32 << 10;

    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(10);

    /// <param name="failed">Gets the reason if the handshake fails.</param>
    public static Task AcceptAsync(
        IPeerConnection connection, TlsHandshake handshake, Func<Task> next, Action<string> failed) =>
        RunAsync(connection, handshake, handshake.AcceptAsync, next, failed);

    /// <summary>Leaves the connection plain if <paramref name="tls"/> says so.</summary>
    /// <inheritdoc cref="AcceptAsync"/>
    public static async Task ConnectAsync(
        IPeerConnection connection, ClusterTls tls, Func<Task> next, Action<string> failed)
    {
        TlsHandshake handshake = tls.Begin(TlsPeer.Silo);
        await (await tls.UsesTlsTowardsAsync(connection.RemoteEndPoint!, connection.Closed)
            ? RunAsync(connection, handshake, handshake.ConnectAsync, next, failed)
            : next());
    }

    private static async Task RunAsync(IPeerConnection connection, TlsHandshake handshake,
        Func<Stream, CancellationToken, Task<SslStream>> secure, Func<Task> next, Action<string> failed)
    {
        IDuplexPipe transport = connection.Transport;
        connection.Handshake = handshake;
        SslStream secured;
        try
        {
            using var limit = new CancellationTokenSource(HandshakeTimeout);
            secured = await secure(RecordStream.Over(transport), limit.Token);
        }
        catch (Exception failure) when (failure is AuthenticationException or OperationCanceledException)
        {
            failed(failure is AuthenticationException ? failure.Message : "the TLS handshake did not end in time");
            return;
        }
        connection.Transport = new DuplexPipe(
            PipeReader.Create(secured, new(bufferSize: BufferBytes, leaveOpen: true, useZeroByteReads: true)),
            PipeWriter.Create(secured, new(minimumBufferSize: BufferBytes, leaveOpen: true)));
        try
        {
            await next();
        }
        finally
        {
            connection.Transport = transport;
            await secured.DisposeAsync();
            // Orleans may have closed the connection already, and has then ended only the pipes of TLS.
            await transport.Input.CompleteAsync();
            await transport.Output.CompleteAsync();
        }
    }
}
