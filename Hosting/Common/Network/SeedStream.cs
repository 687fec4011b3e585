using System.Buffers.Binary;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Common;

internal enum SeedMessageKind : byte
{
    /// <summary>A <see cref="SeedHello"/>, answered with the seed's own. Every connection begins with one.</summary>
    Hello = 1,

    /// <summary>A frame from one seed's node to another's. It gets no answer.</summary>
    Frame = 2,

    /// <summary>A batch of reads or writes for the seeds' group.</summary>
    Request = 3,

    Answer = 4,

    /// <summary>A ticket of 16 bytes, which makes the connection a direct link of the store.</summary>
    Link = 5,

    /// <summary>Says as text why the seed closes a plain connection.</summary>
    Refusal = 6,
}

/// <summary>A seed and its caller have no credentials in common, so another attempt will fail too.</summary>
internal sealed class SeedRefusedException(string reason) : AuthenticationException(reason);

/// <param name="Call">Chosen by the caller and repeated in the answer.</param>
internal readonly record struct SeedMessage(SeedMessageKind Kind, int Call, ReadOnlyMemory<byte> Body);

/// <summary>
/// Reads and writes messages on a stream. A message consists of the format version (1 byte), the kind (1 byte), the
/// call number and the body length (4 bytes each, little-endian), and the body. Any thread may write, but there must be
/// only one reader.
/// </summary>
internal sealed class SeedStream(Stream stream) : IDisposable
{
    private const byte Version = 1;
    private const int HeaderBytes = 10;

    // Not disposed of: writers that still wait must get their turn, and then fail on the closed stream.
    private readonly SemaphoreSlim _writing = new(1);

    /// <summary>The bytes after the last message that was read. An asynchronous write needs a flush.</summary>
    public Stream Rest => stream;

    /// <summary>The largest body that is read.</summary>
    public int MaxBodyBytes { get; set; } = 16 << 20;

    /// <param name="tls">Null for plain text.</param>
    /// <exception cref="AuthenticationException">The handshake failed; the message says why.</exception>
    public static async Task<SeedStream> OverAsync(Socket socket, TlsHandshake? tls, bool isServer,
        CancellationToken cancellationToken)
    {
        socket.NoDelay = true;
        var plain = new NetworkStream(socket, ownsSocket: true);
        return new SeedStream(tls is null ? plain
            : isServer ? await tls.AcceptAsync(RecordStream.Over(plain), cancellationToken)
            : await tls.ConnectAsync(plain, cancellationToken));
    }

    /// <summary>Takes the calling end of a connection to a seed, with TLS if <paramref name="tls"/> says so.</summary>
    /// <exception cref="SeedRefusedException">The two ends have no credentials in common.</exception>
    public static async Task<SeedStream> CallAsync(Socket socket, ClusterTls? tls, CancellationToken cancellationToken)
    {
        TlsHandshake? handshake =
            tls is not null && await tls.UsesTlsTowardsAsync(socket.RemoteEndPoint!, cancellationToken)
            ? tls.Begin(TlsPeer.Silo)
            : null;
        try
        {
            return await OverAsync(socket, handshake, isServer: false, cancellationToken);
        }
        catch (AuthenticationException failure) when (handshake!.HasRefused)
        {
            throw new SeedRefusedException(failure.Message);
        }
    }

    /// <summary>Whether an exception means that a connection cannot be made or used any more.</summary>
    public static bool IsBroken(Exception failure) => failure is IOException or SocketException or InvalidDataException
        or ObjectDisposedException or TimeoutException or OperationCanceledException or AuthenticationException;

    /// <exception cref="InvalidDataException">The other side speaks another protocol.</exception>
    public async Task<SeedMessage> ReadAsync(CancellationToken cancellationToken)
    {
        byte[] header = new byte[HeaderBytes];
        await stream.ReadExactlyAsync(header, cancellationToken);
        var kind = (SeedMessageKind)header[1];
        int length = BinaryPrimitives.ReadInt32LittleEndian(header.AsSpan(6));
        if (header[0] != Version || !Enum.IsDefined(kind) || (uint)length > MaxBodyBytes)
            throw new InvalidDataException($"it does not speak version {Version} of the seeds' protocol");
        byte[] body = new byte[length];
        await stream.ReadExactlyAsync(body, cancellationToken);
        if (kind == SeedMessageKind.Refusal)
            throw new SeedRefusedException(GatewayGreeting.Printable(Encoding.UTF8.GetString(body)));
        return new SeedMessage(kind, BinaryPrimitives.ReadInt32LittleEndian(header.AsSpan(2)), body);
    }

    public static byte[] Encode(SeedMessage message)
    {
        byte[] bytes = new byte[HeaderBytes + message.Body.Length];
        (bytes[0], bytes[1]) = (Version, (byte)message.Kind);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(2), message.Call);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(6), message.Body.Length);
        message.Body.CopyTo(bytes.AsMemory(HeaderBytes));
        return bytes;
    }

    /// <summary>Writes a message. If that fails, the stream is closed, and its reader learns of it.</summary>
    public async Task SendAsync(SeedMessage message)
    {
        byte[] bytes = Encode(message);
        await _writing.WaitAsync();
        try
        {
            await stream.WriteAsync(bytes);
            await stream.FlushAsync();
        }
        catch (Exception failure) when (IsBroken(failure))
        {
            Dispose();
        }
        finally
        {
            _writing.Release();
        }
    }

    public void Dispose() => stream.Dispose();
}
