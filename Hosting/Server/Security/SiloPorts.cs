using System.IO.Pipelines;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Serialization;

namespace Orleans.Raft.Server;

/// <summary>
/// Adds TLS, the access rules and the limits of large calls to Orleans' connections. They run after the application's
/// own connection middleware, so that the checks see the same bytes as Orleans.
/// </summary>
internal sealed class SiloPorts(SiloSecurity security, GatewayLoad load, IOptions<SiloMessagingOptions> messaging,
    Late<Serializer> serializers, Late<GrainClassMap> classes, Late<EarlyGateway> earlyGateway,
    Late<GatewayClients> clients, Late<Backups.ServingDriver> serving, ClientIds ids, Late<ClientIdPeers> peers)
{
    private const string Gateway = "gateway";
    private const string PlainClientHint = $"; {PlainClientAdvice.Text}";

    private static readonly TimeSpan GreetingLimit = TimeSpan.FromSeconds(30);

    private readonly SecurityLog _log = new(security.Logger);
    private readonly CallMemory _arriving = new(CallMemory.HeapBytes / 16);
    private readonly Lazy<PlainClientAdvice> _advice = new(() => new(serializers.Value));

    private ClusterTls Tls => security.Tls;

    public void ProtectOutbound(IConnectionPipeline pipeline) => pipeline.Use((connection, next) =>
        TlsSteps.ConnectAsync(connection, Tls, next, why => _log.NotConnected(connection.RemoteEndPoint, why)));

    public void ProtectSiloPort(IConnectionPipeline pipeline) => pipeline.Use((connection, next) =>
        SecureAsync(connection, TlsPeer.Silo, "silo", () =>
        {
            if (connection.Handshake is not null || !IsStranger(connection)) return next();
            _log.RefusedConnection(connection.RemoteEndPoint, "silo", LocalAccounts.Stranger);
            return Task.CompletedTask;
        }));

    /// <summary>A silo without access rules accepts tokens too, so that clients can be given tokens before the rules
    /// are switched on.</summary>
    public void ProtectGateway(IConnectionPipeline pipeline) => pipeline.Use((connection, next) =>
        SecureAsync(connection, Tls.Clients, Gateway, () => AdmitAsync(connection, () => RunAsync(connection, next))));

    private bool IsStranger(IPeerConnection connection) =>
        Tls.IsStranger(connection.LocalEndPoint, connection.RemoteEndPoint);

    /// <summary>
    /// Answers TLS, or else refuses the caller unless plain traffic is allowed. A TCP health probe, which connects and
    /// sends nothing, fails at the first read and is not logged as refused.
    /// </summary>
    private async Task SecureAsync(IPeerConnection connection, TlsPeer expected, string port, Func<Task> next)
    {
        if (TlsHandshake.Begins(
            await InTimeAsync(limit => GatewayGreeting.PeekAsync(connection.Transport.Input, 2, limit))))
        {
            await TlsSteps.AcceptAsync(connection, Tls.Begin(expected), async () =>
            {
                if (connection.Handshake!.Key is null || await SendsAnythingAsync(connection)) await ServeAsync();
            }, why => _log.RefusedConnection(connection.RemoteEndPoint, port, why));
        }
        else if (Tls.AllowsPlain) await ServeAsync();
        else
        {
            _log.RefusedConnection(connection.RemoteEndPoint, port,
                Tls.PlainProblem + (port == Gateway ? PlainClientHint : ""));
            if (port == Gateway) await RefuseForGoodAsync(connection, Tls.PlainRefusal);
        }

        async Task ServeAsync()
        {
            using IDisposable tracked = Tls.Callers.Add(port, connection.RemoteEndPoint, connection.Handshake,
                end: () => connection.Abort("The caller has lost its access."));
            await next();
        }
    }

    /// <summary>False for a silo of an open cluster that has only asked whether this one has the secret.</summary>
    private static Task<bool> SendsAnythingAsync(IPeerConnection connection) => InTimeAsync(async limit =>
    {
        ReadResult read = await connection.Transport.Input.ReadAsync(limit);
        bool isEmpty = read.Buffer.IsEmpty;
        connection.Transport.Input.AdvanceTo(read.Buffer.Start);
        return !isEmpty;
    });

    private async Task AdmitAsync(IPeerConnection connection, Func<Task> next)
    {
        string? token = await InTimeAsync(limit => ReadTokenAsync(connection, limit));
        bool isTrusted = connection.Handshake is { } tls ? security.Trusts(tls) : !IsStranger(connection);
        var caller =
            new GatewayCaller(security.Rules, connection.RemoteEndPoint, connection.Handshake, token, isTrusted);
        if (caller.Access == Access.None)
        {
            bool isStranger = !isTrusted && connection.Handshake is null;
            _log.RefusedConnection(connection.RemoteEndPoint, Gateway,
                $"it has {caller.Credentials}{(isStranger ? $", and {LocalAccounts.Stranger}" : "")}"
                + (token is null ? PlainClientHint : ""));
            await RefuseForGoodAsync(connection, $"it refuses a client with {caller.Credentials}"
                + (isStranger ? $" {LocalAccounts.Advice}" : ""));
            return;
        }
        if (earlyGateway.OrNull is { } early && await early.WhyNotYetAsync() is { } state)
        {
            await GatewayGreeting.WriteAsync(connection.Transport.Output, "");
            await RefuseAsync(connection, state);
            return;
        }
        await GuardAsync(connection, caller, next);
    }

    private async Task GuardAsync(IPeerConnection connection, GatewayCaller caller, Func<Task> next)
    {
        // Without credentials and rules, all callers have the same rights.
        using var claim = new ClientIdClaim(ids, caller, () => security.IsOpen ? [] : peers.Value.Others, end: () =>
        {
            _log.RefusedConnection(caller.Address, Gateway, $"{ClientIdClaim.Refusal}; it has {caller.Credentials}");
            connection.Abort("A client with more rights uses the same id.");
        });
        Serializer serializer = serializers.Value;
        MessagingOptions limits = messaging.Value;
        using var large = new LargeCalls(_arriving, load, mostCallBytes: CallMemory.HeapBytes / 4, serializer)
        {
            Abort = () => connection.Abort("A large call has taken too long to arrive."),
        };
        await new CallGuard(caller, serializer, limits, _log)
        {
            IsOpen = security.Rules.Everybody == Access.Administration && caller.Key is not { IsSecret: false }
                && caller.Access == Access.Administration,
            Claim = claim,
            Classes = classes.Value,
            LargeCalls = large,
            Clients = clients.OrNull,
            Serving = serving.OrNull,
        }.RunAsync(connection, next);
    }

    private static async Task<string?> ReadTokenAsync(IPeerConnection connection, CancellationToken limit)
    {
        string? first = await GatewayGreeting.ReadAsync(connection.Transport.Input, limit);
        if (first is not "") return first;
        await GatewayGreeting.WriteAsync(connection.Transport.Output, "");
        return await GatewayGreeting.ReadAsync(connection.Transport.Input, limit);
    }

    /// <summary>A client that has come without TLS may be one that cannot read a greeting.</summary>
    private async Task RefuseForGoodAsync(IPeerConnection connection, string why)
    {
        if (connection.Handshake is null && await _advice.Value.TrySendAsync(connection.Transport, why))
            await WaitForCloseAsync(connection);
        else await RefuseAsync(connection, why);
    }

    /// <summary>Tells the client why it is refused, and waits for it to close the connection. Closing first could
    /// discard the text.</summary>
    private static async Task RefuseAsync(IPeerConnection connection, string why)
    {
        await GatewayGreeting.WriteAsync(connection.Transport.Output, why);
        await WaitForCloseAsync(connection);
    }

    /// <summary>
    /// Orleans writes its cluster id to a client of another cluster and then throws. Closing at once would discard the
    /// id, which that client needs for its error message.
    /// </summary>
    private static async Task RunAsync(IPeerConnection connection, Func<Task> next)
    {
        try
        {
            await next();
        }
        catch (InvalidOperationException)
        {
            await WaitForCloseAsync(connection);
            throw;
        }
    }

    private static async Task WaitForCloseAsync(IPeerConnection connection) =>
        await Task.WhenAny(Task.Delay(TimeSpan.FromSeconds(5), connection.Closed));

    private static async Task<T> InTimeAsync<T>(Func<CancellationToken, Task<T>> read)
    {
        using var limit = new CancellationTokenSource(GreetingLimit);
        return await read(limit.Token);
    }
}
