using System.Net;
using System.Net.Sockets;
using System.Reflection;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Networking.Shared;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>
/// Accepts the gateway's connections in place of Orleans' listener, whose sockets read as fast as a client sends, into
/// a buffer without a limit.
/// </summary>
internal sealed class GatewayListener(Socket listening, SocketConnectionOptions options, GatewayLoad load)
    : IConnectionListener
{
    private const int Backlog = 512;

    public EndPoint EndPoint { get; } = listening.LocalEndPoint!;

    /// <summary>Leaves any other transport in place, such as the in-memory one of Orleans' test cluster.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if ((SiloConnections.GatewayKey.Member as FieldInfo)?.GetValue(null) is not { } key) return;
        if (services.LastOrDefault(service => service.IsKeyedService && service.ServiceKey == key
            && service.ServiceType == typeof(IConnectionListenerFactory))?.KeyedImplementationFactory is not { } create)
            return;
        services.AddKeyedSingleton(key, (provider, _) =>
        {
            var given = (IConnectionListenerFactory)create(provider, key);
            return given.GetType().Namespace != typeof(SocketConnectionOptions).Namespace ? given : new Factory(
                provider.GetRequiredService<IOptions<SocketConnectionOptions>>().Value,
                provider.GetRequiredService<GatewayLoad>());
        });
    }

    /// <returns>Null once the listener is closed.</returns>
    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            Socket? socket = null;
            try
            {
                socket = await listening.AcceptAsync(cancellationToken);
                Configure(socket);
                return new GatewaySocket(socket, load, TimeProvider.System);
            }
            catch (Exception failure) when (failure is ObjectDisposedException
                or SocketException { SocketErrorCode: SocketError.OperationAborted })
            {
                return null;
            }
            catch (SocketException)
            {
                // The client has left already, or the process has no free descriptor. The next attempt may succeed.
                socket?.Dispose();
                await Task.Delay(TimeSpan.FromMilliseconds(10), cancellationToken);
            }
        }
    }

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

    public ValueTask DisposeAsync()
    {
        listening.Dispose();
        return default;
    }

    private void Configure(Socket socket)
    {
        socket.NoDelay = options.NoDelay;
        if (!options.KeepAlive) return;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        Set(SocketOptionName.TcpKeepAliveTime, options.KeepAliveTimeSeconds);
        Set(SocketOptionName.TcpKeepAliveInterval, options.KeepAliveIntervalSeconds);
        Set(SocketOptionName.TcpKeepAliveRetryCount, options.KeepAliveRetryCount);

        void Set(SocketOptionName name, int value)
        {
            try
            {
                socket.SetSocketOption(SocketOptionLevel.Tcp, name, value);
            }
            catch (SocketException)
            {
                // Some systems lack the option. Their own default applies then, as it does with Orleans' listener.
            }
        }
    }

    private sealed class Factory(SocketConnectionOptions options, GatewayLoad load) : IConnectionListenerFactory
    {
        public ValueTask<IConnectionListener> BindAsync(
            EndPoint endpoint, CancellationToken cancellationToken = default)
        {
            var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                // With these, as with Orleans' listener, a silo that restarts gets its port back at once.
                socket.LingerState = new LingerOption(enable: true, seconds: 0);
                socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
                if (endpoint is IPEndPoint { Address: var address } && address.Equals(IPAddress.IPv6Any))
                    socket.DualMode = true;
                socket.Bind(endpoint);
                socket.Listen(Backlog);
                return new(new GatewayListener(socket, options, load));
            }
            catch (SocketException failure)
            {
                socket.Dispose();
                if (failure.SocketErrorCode != SocketError.AddressAlreadyInUse) throw;
                throw new AddressInUseException(failure.Message, failure);
            }
        }
    }
}
