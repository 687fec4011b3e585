using System.Net;
using System.Net.Sockets;
using Orleans.Raft.Client;
using Orleans.Raft.Common;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests names whose server fails, and names with several addresses.</summary>
public sealed class HostNameTests
{
    private static readonly IPAddress s_first = IPAddress.Parse("192.0.2.1"), s_second = IPAddress.Parse("192.0.2.2");

    private readonly VirtualTime _time = new();
    private readonly HostNames _names;
    private volatile Func<IPAddress[]> _server = () => [s_first];

    public HostNameTests() => _names = new HostNames(_ => _server(), _time);

    [Fact]
    public async Task A_name_keeps_its_addresses_for_as_long_as_its_server_fails()
    {
        Assert.Equal([s_first], _names.Resolve("silo"));
        Fail(SocketError.TryAgain);
        Assert.Equal([s_first], _names.Resolve("silo"));
        _time.Advance(TimeSpan.FromDays(1));
        Assert.Equal([s_first], (await _names.ResolveAsync("silo")).Addresses);
        Assert.Empty(_names.Resolve("another"));

        _server = () => [s_second];
        Assert.Equal([s_second], _names.Resolve("silo"));
    }

    [Fact]
    public async Task A_name_that_no_longer_exists_loses_its_addresses_for_good()
    {
        _names.Resolve("silo");
        Fail(SocketError.HostNotFound);
        Assert.Equal([s_first], _names.Resolve("silo"));
        // A new connection does not go to an address that another pod may have by now.
        SocketException refusal = await Assert.ThrowsAsync<SocketException>(
            () => HostDialer.ConnectAsync(new HostAddress("silo", 1), _names, CancellationToken.None));
        Assert.Equal(SocketError.HostNotFound, refusal.SocketErrorCode);

        _time.Advance(HostNames.MissingLimit);
        Assert.Empty(_names.Resolve("silo"));
        Fail(SocketError.TryAgain);
        Assert.Empty(_names.Resolve("silo"));
    }

    [Fact]
    public async Task A_server_that_hangs_is_asked_once_and_delays_nobody_for_long()
    {
        _names.Resolve("silo");
        var release = new TaskCompletionSource<IPAddress[]>();
        int asked = 0;
        _server = () =>
        {
            Interlocked.Increment(ref asked);
            return release.Task.Result;
        };
        Task<HostAnswer[]> waiting = Task.WhenAll(_names.ResolveAsync("silo"), _names.ResolveAsync("silo"));
        _time.Advance(HostNames.RefreshTimeout);
        Assert.All(await waiting, answer => Assert.Equal([s_first], answer.Addresses));

        Task<HostAnswer> later = _names.ResolveAsync("silo");
        release.SetResult([s_second]);
        Assert.Equal([s_second], (await later).Addresses);
        Assert.Equal(1, asked);
    }

    /// <summary>Linux drops the packets for a port whose queue is full, as a firewall does.</summary>
    [LinuxFact]
    public async Task An_address_that_drops_packets_does_not_keep_the_next_from_being_tried()
    {
        int port = ReservedPorts.Next();
        using TcpListener full = Listen(IPAddress.Parse("127.0.0.2"), port, backlog: 0);
        using TcpListener open = Listen(IPAddress.Loopback, port);
        using var queued = new TcpClient();
        await queued.ConnectAsync((IPEndPoint)full.LocalEndpoint);
        _server = () => [IPAddress.Parse("127.0.0.2"), IPAddress.Loopback];

        using var deadline = new CancellationTokenSource(RaftTestCluster.Deadline);
        using Socket socket = await HostDialer.ConnectAsync(new HostAddress("silo", port), _names, deadline.Token);
        Assert.Equal(open.LocalEndpoint, socket.RemoteEndPoint);
    }

    [Fact]
    public async Task A_closed_port_is_reported_although_the_other_family_has_no_route()
    {
        _server = () => [IPAddress.Parse("fe80::1"), IPAddress.Loopback];
        SocketException failure = await Assert.ThrowsAsync<SocketException>(
            () => HostDialer.ConnectAsync(new("silo", ReservedPorts.Next()), _names, CancellationToken.None));
        Assert.Equal(SocketError.ConnectionRefused, failure.SocketErrorCode);
    }

    [Ipv6Fact]
    public async Task A_name_with_both_families_gives_only_the_gateways_of_the_family_that_listens()
    {
        int port = ReservedPorts.Next();
        _server = () => [IPAddress.Loopback, IPAddress.IPv6Loopback];
        var host = new GatewayHost(new HostAddress("silo", port), _names, _time);
        using (Listen(IPAddress.IPv6Loopback, port))
            Assert.Equal([new IPEndPoint(IPAddress.IPv6Loopback, port)], await host.FindAsync());

        using TcpListener moved = Listen(IPAddress.Loopback, port);
        _time.Advance(GatewayHost.CheckPeriod);
        await RaftTestCluster.WaitAsync("the client has followed the silo to IPv4",
            async () => await host.FindAsync() is [var only] && only.Equals(moved.LocalEndpoint));
    }

    private static TcpListener Listen(IPAddress address, int port, int backlog = 16)
    {
        var listener = new TcpListener(address, port);
        listener.Start(backlog);
        return listener;
    }

    private void Fail(SocketError error) => _server = () => throw new SocketException((int)error);

    private sealed class Ipv6FactAttribute : FactAttribute
    {
        public Ipv6FactAttribute()
        {
            if (Server.LocalMachine.WhyNotFree(new IPEndPoint(IPAddress.IPv6Loopback, 0)) is not null)
                Skip = "This machine has no IPv6.";
        }
    }
}
