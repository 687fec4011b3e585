using System.Net.Sockets;

namespace Orleans.Raft.Common;

/// <summary>Opens a connection to a seed's port for a direct link of the store, with blocking calls only.</summary>
internal static class LinkDialer
{
    /// <summary>Nodes send each other a sign of life several times a second, so a link that is this quiet is dead.</summary>
    private static readonly TimeSpan QuietLimit = TimeSpan.FromSeconds(10);

    /// <param name="closing">Closes the connection, at any time.</param>
    /// <exception cref="IOException">No connection can be made.</exception>
    public static Stream Connect(HostAddress address, ClusterTls? tls, Guid ticket, CancellationToken closing)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        Stream? stream = null;
        CancellationTokenRegistration closer = closing.Register(socket.Dispose);
        try
        {
            socket.ReceiveTimeout = socket.SendTimeout = (int)QuietLimit.TotalMilliseconds;
            socket.Connect(address.Host, address.Port);
            stream = new ClosingStream(socket, closer);
            // This waits only while an open cluster gets its secret.
            if (tls is not null && tls.UsesTlsTowardsAsync(socket.RemoteEndPoint!, closing)
                .AsTask().GetAwaiter().GetResult())
                stream = tls.Begin(TlsPeer.Silo).Connect(stream);
            stream.Write(SeedStream.Encode(new SeedMessage(SeedMessageKind.Link, 0, ticket.ToByteArray())));
            return stream;
        }
        catch (Exception failure) when (SeedStream.IsBroken(failure))
        {
            stream?.Dispose();
            closer.Dispose();
            socket.Dispose();
            throw new IOException($"{address}: {failure.Message}", failure);
        }
    }

    /// <summary>Ends the registration with the connection, because the token outlives many connections.</summary>
    private sealed class ClosingStream(Socket socket, CancellationTokenRegistration closer)
        : NetworkStream(socket, ownsSocket: true)
    {
        protected override void Dispose(bool disposing)
        {
            closer.Unregister();
            base.Dispose(disposing);
        }
    }
}
