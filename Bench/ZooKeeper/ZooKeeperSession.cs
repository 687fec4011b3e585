using System.Buffers;
using System.Buffers.Binary;
using System.Threading.Channels;

namespace Orleans.Raft.Bench;

/// <summary>A session with ZooKeeper for any number of callers. Requests that are ready together are sent together,
/// without waiting for replies. It sends no pings, so it lasts only while it is used.</summary>
internal sealed class ZooKeeperSession : IAsyncDisposable
{
    private const int ReadBytes = 64 << 10;
    private const int ReplyMaxBytes = 2 << 20;

    private readonly Stream _stream;
    private readonly CancellationTokenSource _end;
    private readonly Task _loops;
    private readonly Lock _lock = new();

    // Invariant: both queues are written under the lock, so they list requests in the same order. ZooKeeper replies in
    // that order.
    private readonly Channel<byte[]> _unsent = Channel.CreateUnbounded<byte[]>(new() { SingleReader = true });
    private readonly Queue<TaskCompletionSource<ZooKeeperReply>> _unanswered = new();
    private Exception? _failure;

    /// <param name="stream">A new connection. It is disposed of with the session.</param>
    /// <param name="cancellationToken">Ends the session and all its calls.</param>
    public ZooKeeperSession(Stream stream, CancellationToken cancellationToken)
    {
        _stream = stream;
        _end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Opened = CallAsync(ZooKeeperMessages.Connect());
        _loops = Task.WhenAll(FailCallsAfterAsync(SendAsync()), FailCallsAfterAsync(ReceiveAsync()));
    }

    /// <summary>Completes when ZooKeeper has accepted the session.</summary>
    public Task Opened { get; }

    /// <exception cref="IOException">The connection failed; the outcome is unknown.</exception>
    public Task<ZooKeeperReply> CallAsync(byte[] request)
    {
        var reply = new TaskCompletionSource<ZooKeeperReply>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            if (_failure is not null) return Task.FromException<ZooKeeperReply>(_failure);
            _unanswered.Enqueue(reply);
            _unsent.Writer.TryWrite(request);
        }
        return reply.Task;
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _loops;
        await _stream.DisposeAsync();
        _end.Dispose();
    }

    private async Task SendAsync()
    {
        var batch = new ArrayBufferWriter<byte>();
        int number = 0;
        while (await _unsent.Reader.WaitToReadAsync(_end.Token))
        {
            await Task.Yield(); // Let callers that just got a reply queue their next request first.
            while (_unsent.Reader.TryRead(out byte[]? request))
            {
                batch.Write(ZooKeeperMessages.Number(sizeof(int) + request.Length));
                batch.Write(ZooKeeperMessages.Number(number++));
                batch.Write(request);
            }
            await _stream.WriteAsync(batch.WrittenMemory, _end.Token);
            batch.ResetWrittenCount();
        }
    }

    private async Task ReceiveAsync()
    {
        var input = new BufferedStream(_stream, ReadBytes);
        byte[] frame = new byte[sizeof(int)];
        for (int number = 0; ; number++)
        {
            await input.ReadExactlyAsync(frame.AsMemory(0, sizeof(int)), _end.Token);
            int length = BinaryPrimitives.ReadInt32BigEndian(frame);
            if (length is < ZooKeeperReply.HeaderBytes or > ReplyMaxBytes)
                throw new IOException($"ZooKeeper announced a reply of {length} bytes.");
            if (length > frame.Length) frame = new byte[length];
            await input.ReadExactlyAsync(frame.AsMemory(0, length), _end.Token);
            var reply = ZooKeeperReply.Read(frame.AsSpan(0, length));
            lock (_lock)
            {
                if (reply.Number != number || _unanswered.Count == 0)
                    throw new IOException($"ZooKeeper answered request {reply.Number} out of order.");
                _unanswered.Dequeue().SetResult(reply);
            }
        }
    }

    private async Task FailCallsAfterAsync(Task loop)
    {
        try
        {
            await loop;
        }
        catch (Exception failure) when (failure is IOException or OperationCanceledException)
        {
            lock (_lock)
            {
                _failure ??= failure;
                while (_unanswered.Count > 0) _unanswered.Dequeue().SetException(failure);
            }
        }
    }
}
