using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Grains;
using Orleans.Raft.Seeds;
using Orleans.Serialization;

namespace Orleans.Raft.Server;

/// <summary>
/// Adds TLS, the access rules and the limits of large calls to Orleans' connections. They run after the application's
/// own connection middleware, so that the checks see the same bytes as Orleans.
/// </summary>
internal sealed class SiloPorts(SiloSecurity security, GatewayLoad load, IServiceProvider services)
    : IPostConfigureOptions<SiloConnectionOptions>
{
    private const string Gateway = "gateway";

    private static readonly TimeSpan GreetingLimit = TimeSpan.FromSeconds(30);

    private readonly SecurityLog _log = new(security.Logger);
    private readonly CallMemory _arriving = new(CallMemory.HeapBytes / 16);

    public void PostConfigure(string? name, SiloConnectionOptions options)
    {
        if (security.Tls is { } tls)
        {
            options.ConfigureSiloOutboundConnection(builder =>
                builder.ConnectWithTls(tls, (connection, why) => _log.NotConnected(connection.RemoteEndPoint, why)));
            options.ConfigureSiloInboundConnection(builder => RequireTls(builder, tls, TlsPeer.Silo, "silo"));
            options.ConfigureGatewayInboundConnection(builder => RequireTls(builder, tls, tls.Clients, Gateway));
        }
        // A silo without access rules accepts tokens too, so that clients can be given tokens before the rules are
        // switched on.
        options.ConfigureGatewayInboundConnection(builder =>
            builder.Use(next => connection => AdmitAsync(connection, admitted => RunAsync(admitted, next))));
    }

    /// <summary>
    /// Refuses connections that do not use TLS. A TCP health probe, which connects and sends nothing, fails at the
    /// first read and is not logged as refused.
    /// </summary>
    private void RequireTls(IConnectionBuilder builder, ClusterTls tls, TlsPeer expected, string port) =>
        builder.Use(next => async connection =>
        {
            if (TlsHandshake.Begins(
                await InTimeAsync(limit => GatewayGreeting.PeekAsync(connection.Transport.Input, 2, limit))))
            {
                await next(connection);
                return;
            }
            _log.RefusedConnection(connection.RemoteEndPoint, port, TlsHandshake.NoTls);
            if (port == Gateway) await RefuseAsync(connection, "it accepts only TLS");
        }).AcceptTls(tls, expected, (connection, why) => _log.RefusedConnection(connection.RemoteEndPoint, port, why));

    private async Task AdmitAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var caller = new GatewayCaller(security.Rules, connection.RemoteEndPoint,
            connection.Features.Get<TlsHandshake>(),
            await InTimeAsync(limit => ReadTokenAsync(connection, limit)));
        if (caller.Access == Access.None)
        {
            _log.RefusedConnection(connection.RemoteEndPoint, Gateway, $"it has {caller.Credentials}");
            await RefuseAsync(connection, $"it refuses a client with {caller.Credentials}");
            return;
        }
        if (services.GetService<EarlyGateway>() is { } early && await early.WhyNotYetAsync() is { } state)
        {
            await GatewayGreeting.WriteAsync(connection.Transport.Output, "");
            await RefuseAsync(connection, state);
            return;
        }
        var serializer = services.GetRequiredService<Serializer>();
        MessagingOptions limits = services.GetRequiredService<IOptions<SiloMessagingOptions>>().Value;
        using var large = new LargeCalls(_arriving, load, mostCallBytes: CallMemory.HeapBytes / 4, serializer)
        {
            Abort = () => connection.Abort(new ConnectionAbortedException("A large call has taken too long to arrive.")),
        };
        await new CallGuard(caller, serializer, limits, _log)
        {
            IsOpen = security.Rules.Everybody == Access.Administration,
            LargeCalls = large,
            Serving = services.GetService<Backups.ServingDriver>(),
        }.RunAsync(connection, next);
    }

    private static async Task<string?> ReadTokenAsync(ConnectionContext connection, CancellationToken limit)
    {
        string? first = await GatewayGreeting.ReadAsync(connection.Transport.Input, limit);
        if (first is not "") return first;
        await GatewayGreeting.WriteAsync(connection.Transport.Output, "");
        return await GatewayGreeting.ReadAsync(connection.Transport.Input, limit);
    }

    /// <summary>Tells the client why it is refused, and waits for it to close the connection. Closing first could
    /// discard the text.</summary>
    private static async Task RefuseAsync(ConnectionContext connection, string why)
    {
        await GatewayGreeting.WriteAsync(connection.Transport.Output, why);
        await WaitForCloseAsync(connection);
    }

    /// <summary>
    /// Orleans writes its cluster id to a client of another cluster and then throws. Closing at once would discard the
    /// id, which that client needs for its error message.
    /// </summary>
    private static async Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        try
        {
            await next(connection);
        }
        catch (InvalidOperationException)
        {
            await WaitForCloseAsync(connection);
            throw;
        }
    }

    private static async Task WaitForCloseAsync(ConnectionContext connection) =>
        await Task.WhenAny(Task.Delay(TimeSpan.FromSeconds(5), connection.ConnectionClosed));

    private static async Task<T> InTimeAsync<T>(Func<CancellationToken, Task<T>> read)
    {
        using var limit = new CancellationTokenSource(GreetingLimit);
        return await read(limit.Token);
    }
}
