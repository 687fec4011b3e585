using System.Net;
using System.Net.Sockets;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Forwards connections from a free port of this machine to another port, as a tunnel does.</summary>
internal sealed class ForwardedPort : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _accepting;

    public ForwardedPort(int target)
    {
        _listener.Start();
        _accepting = AcceptAsync(target);
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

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
