using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Server;

/// <summary>
/// A client's connection. It stops reading while the silo is behind, so that TCP slows the client down, and it counts
/// the replies that the client has not taken yet.
/// </summary>
internal sealed class GatewaySocket : ConnectionContext
{
    /// <summary>
    /// A client that leaves a reply unread for this long is disconnected if too many replies are unread.
    /// </summary>
    internal static readonly TimeSpan LongestStall = TimeSpan.FromSeconds(30);

    private const int SegmentBytes = 32 << 10;
    private const int ReadAheadBytes = 256 << 10;

    private readonly Pipe _input = new(new PipeOptions(pauseWriterThreshold: ReadAheadBytes,
        resumeWriterThreshold: ReadAheadBytes / 2, minimumSegmentSize: SegmentBytes, useSynchronizationContext: false));

    // If this pipe paused Orleans, the replies would pile up in Orleans' own queue, where they cannot be counted.
    private readonly Pipe _output = new(new PipeOptions(pauseWriterThreshold: 0, resumeWriterThreshold: 0,
        minimumSegmentSize: SegmentBytes, useSynchronizationContext: false));

    private readonly CancellationTokenSource _closing = new(), _closed = new();
    private readonly Lock _lock = new();
    private readonly Socket _socket;
    private readonly GatewayLoad _load;
    private readonly TimeProvider _time;
    private readonly Task _running;
    private Exception? _closeReason;
    private long _unsentBytes;

    /// <summary>What is left of the bytes that were waiting when a send first had to wait, and when that was.</summary>
    private (long Bytes, long Since) _backlog;

    public GatewaySocket(Socket socket, GatewayLoad load, TimeProvider time)
    {
        (_socket, _load, _time) = (socket, load, time);
        (LocalEndPoint, RemoteEndPoint) = (socket.LocalEndPoint, socket.RemoteEndPoint);
        ConnectionClosed = _closed.Token;
        Transport = new DuplexPipe(_input.Reader, new CountingWriter(_output.Writer, AddUnsent));
        _running = Task.WhenAll(Task.Run(ReceiveAsync), Task.Run(SendAsync));
    }

    public override string ConnectionId { get; set; } = $"{Guid.NewGuid():N}";

    public override IFeatureCollection Features { get; } = new FeatureCollection();

    public override IDictionary<object, object?> Items { get; set; } = new Dictionary<object, object?>();

    public override IDuplexPipe Transport { get; set; }

    public override void Abort(ConnectionAbortedException abortReason) => Close(abortReason);

    /// <summary>Sends what has been written, and closes the connection.</summary>
    public override async ValueTask DisposeAsync()
    {
        await _input.Reader.CompleteAsync();
        await _output.Writer.CompleteAsync();
        await _running;
        _closing.Dispose();
        _closed.Dispose();
        await base.DisposeAsync();
    }

    private async Task ReceiveAsync()
    {
        Exception? reason = null;
        try
        {
            while (true)
            {
                // An idle connection holds no buffer.
                await _socket.ReceiveAsync(Memory<byte>.Empty, _closing.Token);
                int bytes = await _socket.ReceiveAsync(_input.Writer.GetMemory(SegmentBytes / 4), _closing.Token);
                if (bytes == 0) break;
                _input.Writer.Advance(bytes);
                if (await _input.Writer.FlushAsync() is { IsCompleted: true } or { IsCanceled: true }) break;
            }
        }
        catch (Exception failure) when (failure is SocketException or ObjectDisposedException or OperationCanceledException)
        {
            reason = new ConnectionResetException(failure.Message, failure);
        }
        finally
        {
            await _input.Writer.CompleteAsync(Volatile.Read(ref _closeReason) ?? reason);
            await _closed.CancelAsync();
        }
    }

    private async Task SendAsync()
    {
        Exception? reason = null;
        try
        {
            while (await _output.Reader.ReadAsync() is { IsCanceled: false } read)
            {
                // Each part is freed as soon as it is sent.
                ReadOnlySequence<byte> rest = read.Buffer;
                SequencePosition start = rest.Start;
                ReadOnlyMemory<byte> part;
                while (rest.TryGet(ref start, out part) && part.IsEmpty) continue;
                int sent = part.IsEmpty ? 0 : await SendPartAsync(part);
                AddUnsent(-sent);
                _backlog.Bytes -= sent;
                bool isLast = read.IsCompleted && sent == rest.Length;
                _output.Reader.AdvanceTo(rest.GetPosition(sent));
                if (isLast) break;
            }
        }
        catch (Exception failure) when (failure is SocketException or ObjectDisposedException or OperationCanceledException)
        {
            reason = new ConnectionResetException(failure.Message, failure);
        }
        finally
        {
            Close(reason ?? new ConnectionAbortedException("The silo has closed the connection."));
            await _output.Reader.CompleteAsync();
        }
    }

    private async ValueTask<int> SendPartAsync(ReadOnlyMemory<byte> part)
    {
        ValueTask<int> attempt = _socket.SendAsync(part, _closing.Token);
        if (attempt.IsCompleted) return await attempt;
        Task<int> sending = attempt.AsTask();
        if (_backlog.Bytes <= 0) _backlog = (Interlocked.Read(ref _unsentBytes), _time.GetTimestamp());
        while (true)
        {
            if (_time.GetElapsedTime(_backlog.Since) >= LongestStall && _load.HasTooManyReplies)
                Close(new ConnectionAbortedException(
                    "The client reads its replies too slowly, and they fill the memory."));
            await ((Task)sending).WaitAsync(LongestStall / 4,
                _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (sending.IsCompleted) return await sending;
        }
    }

    private void AddUnsent(long bytes)
    {
        lock (_lock)
        {
            if (_closeReason is not null) return;
            _unsentBytes += bytes;
            _load.AddUnsent(bytes);
        }
    }

    private void Close(Exception reason)
    {
        lock (_lock)
        {
            if (_closeReason is not null) return;
            _closeReason = reason;
            _load.AddUnsent(-_unsentBytes);
            // On Wine, disposing of a socket does not always end the calls that wait for it.
            // The lock keeps DisposeAsync from overtaking this.
            _closing.Cancel();
        }
        try
        {
            _socket.Shutdown(SocketShutdown.Both);
        }
        catch (SocketException)
        {
            // The client has closed the connection first.
        }
        _socket.Dispose();
        _output.Reader.CancelPendingRead();
        _input.Writer.CancelPendingFlush();
    }

    private sealed class CountingWriter(PipeWriter pipe, Action<long> flushing) : PipeWriter
    {
        public override bool CanGetUnflushedBytes => true;

        public override long UnflushedBytes => pipe.UnflushedBytes;

        public override Memory<byte> GetMemory(int sizeHint = 0) => pipe.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => pipe.GetSpan(sizeHint);

        public override void Advance(int bytes) => pipe.Advance(bytes);

        public override void CancelPendingFlush() => pipe.CancelPendingFlush();

        public override void Complete(Exception? exception = null) => pipe.Complete(exception);

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
        {
            flushing(pipe.UnflushedBytes);
            return pipe.FlushAsync(cancellationToken);
        }
    }
}
