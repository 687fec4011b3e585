using System.Net;
using System.Net.Sockets;

namespace Orleans.Raft.Bench.Tests;

/// <summary>The test plays the server's side of the connection.</summary>
public sealed class ZooKeeperSessionTests : IAsyncLifetime
{
    private const string Zero = "0000000000000000";

    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));
    private NetworkStream _server = null!;
    private ZooKeeperSession _session = null!;

    public async Task InitializeAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.LocalEndpoint);
        _server = new NetworkStream(await listener.AcceptSocketAsync(), ownsSocket: true);
        _session = new ZooKeeperSession(new NetworkStream(client, ownsSocket: true), _deadline.Token);
        await ExpectAsync($"0000002c 00000000 {Zero} 00007530 {Zero} 00000010 {Zero}{Zero}");
        await SendAsync($"00000024 00000000 00007530 0100000000000001 00000010 {Zero}{Zero}");
        await _session.Opened;
    }

    public async Task DisposeAsync()
    {
        await _session.DisposeAsync();
        await _server.DisposeAsync();
        _deadline.Dispose();
    }

    [Fact]
    public async Task Requests_do_not_wait_for_each_other_and_each_gets_its_own_reply()
    {
        Task<ZooKeeperReply> write = _session.CallAsync(ZooKeeperMessages.SetData("/a"u8, [7]));
        Task<ZooKeeperReply> read = _session.CallAsync(ZooKeeperMessages.GetData("/b"u8));
        await ExpectAsync("00000017 00000001 00000005 00000002 2f61 00000001 07 ffffffff");
        await ExpectAsync("0000000f 00000002 00000004 00000002 2f62 00");
        await SendAsync($"00000010 00000001 {Zero} ffffff9b 00000017 00000002 {Zero} 00000000 00000003 010203");
        ZooKeeperReply refused = await write;
        Assert.EndsWith("error -101.", Assert.Throws<BenchException>(() => refused.RequireSuccess()).Message);
        Assert.Equal(3, (await read).RequireSuccess().ValueBytes);
    }

    [Theory]
    [InlineData("")]
    [InlineData("7fffffff")]
    [InlineData($"00000010 00000002 {Zero} 00000000")]
    public async Task A_missing_or_wrong_reply_fails_this_call_and_later_ones(string reply)
    {
        Task call = _session.CallAsync(ZooKeeperMessages.Sync("/a"u8));
        await SendAsync(reply);
        _server.Socket.Shutdown(SocketShutdown.Send);
        await Assert.ThrowsAnyAsync<IOException>(() => call);
        await Assert.ThrowsAnyAsync<IOException>(() => _session.CallAsync(ZooKeeperMessages.Sync("/a"u8)));
    }

    private static byte[] Bytes(string hex) => Convert.FromHexString(string.Concat(hex.Split(' ')));

    private ValueTask SendAsync(string hex) => _server.WriteAsync(Bytes(hex), _deadline.Token);

    private async Task ExpectAsync(string hex)
    {
        byte[] received = new byte[Bytes(hex).Length];
        await _server.ReadExactlyAsync(received, _deadline.Token);
        Assert.Equal(Bytes(hex), received);
    }
}
