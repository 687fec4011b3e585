using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Seeds;

/// <summary>Runs the later steps of one of Orleans' connections inside TLS.</summary>
internal static class TlsSteps
{
    /// <summary>Two of TLS's largest records. Each buffer is encrypted and handed to the socket on its own.</summary>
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
            secured = await secure(new PipeStream(transport), limit.Token);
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

    /// <summary>Joins a connection's two pipes into the one stream that TLS needs.</summary>
    private sealed class PipeStream(IDuplexPipe pipes) : Stream
    {
        private readonly Stream _input = pipes.Input.AsStream(leaveOpen: true);
        private readonly Stream _output = pipes.Output.AsStream(leaveOpen: true);

        public override bool CanRead => true;

        public override bool CanWrite => true;

        public override bool CanSeek => false;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => Length; set => throw new NotSupportedException(); }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            _input.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            _output.WriteAsync(buffer, cancellationToken);

        public override int Read(byte[] buffer, int offset, int count) => _input.Read(buffer, offset, count);

        public override void Write(byte[] buffer, int offset, int count) => _output.Write(buffer, offset, count);

        /// <summary>A write to a pipe flushes it.</summary>
        public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public override void Flush()
        {
        }

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            _input.Dispose();
            _output.Dispose();
            base.Dispose(disposing);
        }
    }
}
