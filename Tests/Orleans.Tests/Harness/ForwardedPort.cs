using System.Net;
using System.Net.Sockets;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Forwards connections to a port of 127.0.0.1, as a tunnel does.</summary>
internal sealed class ForwardedPort : IAsyncDisposable
{
    private readonly TcpListener _listener;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _accepting;

    public ForwardedPort(string entrance, int target)
    {
        _listener = new TcpListener(IPEndPoint.Parse(entrance));
        _listener.Start();
        _accepting = AcceptAsync(target);
    }

    public string Entrance => $"{_listener.LocalEndpoint}";

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _accepting);
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task AcceptAsync(int target)
    {
        while (true) _ = ForwardAsync(await _listener.AcceptTcpClientAsync(_stop.Token), target, _stop.Token);
    }

    /// <summary>If either side ends or fails, both connections are closed.</summary>
    private static async Task ForwardAsync(TcpClient accepted, int target, CancellationToken stop)
    {
        using TcpClient near = accepted, far = new();
        await far.ConnectAsync(IPAddress.Loopback, target, stop);
        (NetworkStream one, NetworkStream other) = (near.GetStream(), far.GetStream());
        await Task.WhenAny(one.CopyToAsync(other, stop), other.CopyToAsync(one, stop));
    }
}
