using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Accepts connections on a seed's port, and passes their messages to its node. A caller that is not a
/// silo may only read.</summary>
internal sealed class SeedListener(IPEndPoint endpoint, SeedNode node, SeedLinks links, ILogger logger)
    : IAsyncDisposable
{
    private const int MaxClientBodyBytes = 64 << 10;
    private const int TicketBytes = 16;

    /// <summary>Callers say hello every second, so a connection that is unheard for this long is dead.</summary>
    private static readonly TimeSpan IdleLimit = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(100);

    private readonly TcpListener _listener = new(endpoint);
    private readonly CancellationTokenSource _stopping = new();
    private readonly SecurityLog _refusals = new(logger);
    private Task _accepting = Task.CompletedTask;

    /// <summary>Gets the ticket and the connection of a silo that opens a direct link of the store.</summary>
    public Func<Guid, Stream, Task>? ServeLink { get; set; }

    /// <exception cref="IOException">The port cannot be used.</exception>
    public void Start()
    {
        try
        {
            _listener.Start();
        }
        catch (SocketException failure)
        {
            throw new IOException($"OrleansRaft:SeedPort is {endpoint.Port}, and this seed cannot listen on {endpoint} "
                + $"({failure.Message}). Give each seed its own port, and 0 to a silo that is not a seed.", failure);
        }
        _accepting = Task.Run(AcceptAsync);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _accepting;
        _listener.Dispose();
    }

    private async Task AcceptAsync()
    {
        List<Task> connections = [];
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                connections.Add(ServeAsync(await _listener.AcceptSocketAsync(_stopping.Token)));
                connections.RemoveAll(connection => connection.IsCompletedSuccessfully);
            }
            catch (OperationCanceledException)
            {
                break;
            }
            catch (SocketException failure)
            {
                SeedLog.NotAccepted(logger, failure.Message);
                await Task.Delay(AcceptPause);
            }
        }
        await Task.WhenAll(connections);
    }

    private async Task ServeAsync(Socket accepted)
    {
        await Task.Yield();
        using Socket socket = accepted;
        using var idle = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        EndPoint? caller = socket.RemoteEndPoint;
        try
        {
            idle.CancelAfter(IdleLimit);
            TlsHandshake? tls = links.Tls is { } rules ? await BeginAsync(rules, socket, idle.Token) : null;
            using SeedStream stream = await SeedStream.OverAsync(socket, tls, isServer: true, idle.Token);
            await using CancellationTokenRegistration closing = idle.Token.Register(stream.Dispose);
            using IDisposable? tracked = links.Tls?.Callers.Add("seed", caller, tls, stream.Dispose);
            bool isSilo = tls is not { IsSilo: false };
            if (!isSilo) stream.MaxBodyBytes = MaxClientBodyBytes;
            bool isOurs = false;
            while (true)
            {
                idle.CancelAfter(IdleLimit);
                SeedMessage message = await stream.ReadAsync(idle.Token);
                if (!isSilo && !IsForClients(message))
                    throw new AuthenticationException($"it acts as a silo with {tls!.Caller}, but may only read");
                if (message is { Kind: SeedMessageKind.Link, Body.Length: TicketBytes } && ServeLink is { } serve)
                {
                    idle.CancelAfter(Timeout.InfiniteTimeSpan);
                    await serve(new Guid(message.Body.Span), stream.Rest);
                    return;
                }
                if (message.Kind == SeedMessageKind.Hello) isOurs = await GreetAsync(stream, message, isSilo);
                else if (isOurs && message.Kind == SeedMessageKind.Frame) node.Receive(message.Body.Span);
                else if (isOurs && message.Kind == SeedMessageKind.Request)
                {
                    Task answered = AnswerAsync(stream, message.Call, SeedCodec.DecodeRequest(message.Body));
                    // A client may be anonymous, so it gets one request at a time.
                    if (!isSilo) await answered.WaitAsync(idle.Token);
                }
                else throw new InvalidDataException($"it sent an unexpected {message.Kind}");
            }
        }
        catch (AuthenticationException failure)
        {
            _refusals.RefusedConnection(caller, "seed", failure.Message);
        }
        catch (Exception failure) when (SeedStream.IsBroken(failure))
        {
            SeedLog.ConnectionEnded(logger, failure.Message);
        }
    }

    /// <returns>Null for a plain caller that is allowed.</returns>
    private async Task<TlsHandshake?> BeginAsync(ClusterTls tls, Socket socket, CancellationToken cancellationToken)
    {
        byte[] first = new byte[1];
        // Do not log a refusal for a TCP health probe, which connects and sends nothing.
        if (await socket.ReceiveAsync(first, SocketFlags.Peek, cancellationToken) == 0)
            throw new EndOfStreamException();
        if (TlsHandshake.Begins(first)) return tls.Begin(tls.Clients);
        if (tls.AllowsPlain && !tls.IsStranger(socket.LocalEndPoint, socket.RemoteEndPoint)) return null;
        (string problem, string refusal) = tls.AllowsPlain
            ? (LocalAccounts.Stranger, $"it refuses a client without a token {LocalAccounts.Advice}")
            : (tls.PlainProblem, tls.PlainRefusal);
        _refusals.RefusedConnection(socket.RemoteEndPoint, "seed", problem);
        await socket.SendAsync(SeedStream.Encode(
            new SeedMessage(SeedMessageKind.Refusal, 0, Encoding.UTF8.GetBytes(refusal))), cancellationToken);
        // Closing a socket with unread bytes resets the connection, which could discard the refusal.
        await socket.ReceiveAsync(new byte[MaxClientBodyBytes], cancellationToken);
        throw new IOException(problem);
    }

    private static bool IsForClients(SeedMessage message) => message.Kind == SeedMessageKind.Hello
        || (message.Kind == SeedMessageKind.Request
            && SeedCodec.DecodeRequest(message.Body).Kind == RequestKind.LinearizableRead);

    /// <returns>Whether the caller belongs to this cluster. A caller from another cluster is answered too, so that it
    /// can report what is wrong.</returns>
    private async Task<bool> GreetAsync(SeedStream stream, SeedMessage message, bool isSilo)
    {
        SeedHello hello = SeedHello.Decode(message.Body);
        if (isSilo) links.Hear(hello);
        await stream.SendAsync(new SeedMessage(SeedMessageKind.Answer, message.Call, node.Introduce().Encode()));
        return links.WhyForeign(hello) is null;
    }

    private async Task AnswerAsync(SeedStream stream, int call, GroupRequest request) => await stream.SendAsync(
        new SeedMessage(SeedMessageKind.Answer, call, SeedCodec.Encode(await node.ExecuteAsync(request))));
}
