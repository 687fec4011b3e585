using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Orleans.Raft.Grains;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

public sealed class GatewaySocketTests : IAsyncLifetime
{
    /// <summary>Far more than the buffers of two sockets hold.</summary>
    private const int ManyBytes = 64 << 20;

    private readonly VirtualTime _time = new();
    private readonly Socket _client = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private GatewayLoad _load = null!;
    private GatewaySocket _connection = null!;

    public async Task InitializeAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await _client.ConnectAsync(listener.LocalEndpoint);
        _load = new GatewayLoad(1 << 20, _time);
        _connection = new GatewaySocket(await listener.AcceptSocketAsync(), _load, _time);
    }

    public async Task DisposeAsync()
    {
        _client.Dispose();
        await _connection.DisposeAsync().AsTask().WaitAsync(RaftTestCluster.Deadline);
    }

    [Fact]
    public async Task The_socket_reads_only_a_little_ahead_of_the_silo()
    {
        Task sending = _client.SendAsync(new byte[ManyBytes]);
        PipeReader input = _connection.Transport.Input;
        for (long total = 0; total < ManyBytes;)
        {
            ReadResult read = await input.ReadAsync();
            Assert.InRange(read.Buffer.Length, 1, 1 << 19);
            long taken = Math.Min(read.Buffer.Length, 4096);
            total += taken;
            input.AdvanceTo(read.Buffer.GetPosition(taken));
        }
        await sending;
        _client.Shutdown(SocketShutdown.Send);
        Assert.True((await input.ReadAsync()).IsCompleted);
        await RaftTestCluster.WaitAsync("it is closed", () => _connection.ConnectionClosed.IsCancellationRequested);
    }

    [Fact]
    public async Task Replies_count_until_they_are_sent_and_all_arrive_before_the_end()
    {
        byte[] replies = new byte[ManyBytes];
        new Random(1).NextBytes(replies);
        await _connection.Transport.Output.WriteAsync(replies);
        Assert.True(_load.HasTooManyReplies);
        await _connection.Transport.Output.CompleteAsync();
        using var received = new MemoryStream();
        await using (var stream = new NetworkStream(_client)) await stream.CopyToAsync(received);
        Assert.True(replies.AsSpan().SequenceEqual(received.ToArray()));
        Assert.False(_load.HasTooManyReplies);
    }

    [Fact]
    public async Task A_client_that_leaves_many_replies_unread_loses_its_connection()
    {
        await _connection.Transport.Output.WriteAsync(new byte[ManyBytes]);
        await RaftTestCluster.WaitAsync("it is closed", () =>
        {
            _time.Advance(GatewaySocket.LongestStall);
            return _connection.ConnectionClosed.IsCancellationRequested;
        });
        Assert.False(_load.HasTooManyReplies);
    }

    [Fact]
    public void Calls_count_until_they_reach_the_grain_or_must_have_been_dropped()
    {
        _load.NoteQueued(3 << 20);
        _load.NoteStarted(1 << 20);
        Assert.True(_load.HasTooManyCalls);
        _load.NoteStarted(1 << 20);
        Assert.False(_load.HasTooManyCalls);
        _load.NoteQueued(1 << 20);
        Assert.True(_load.HasTooManyCalls);
        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.False(_load.HasTooManyCalls);
    }
}
