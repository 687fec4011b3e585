using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The link to one other node. While one frame is being sent, the messages of all groups gather in the next, so batches
/// grow with the load and frames seldom overtake each other. When too many bytes wait, messages are dropped; Raft
/// resends what it needs.
/// </summary>
internal sealed class PeerLink(NodeName peer, INetwork network, FrameHeader header, int maxPendingBytes, ILogger logger)
{
    private readonly Lock _lock = new();
    private FrameWriter _pending = NewFrame(header);
    private FrameWriter _sending = NewFrame(header);

    // Invariant: at most one frame is in flight. This flag is set and cleared under the lock.
    private bool _inFlight;
    private long _appended;
    private long _dropped;

    /// <summary>How many messages were appended, including dropped ones.</summary>
    public long Appended => Interlocked.Read(ref _appended);

    /// <summary>Messages dropped because the node did not take them fast enough.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>Adds a message to the next frame.</summary>
    public void Append(in MessageAddress address, RaftMessage message)
    {
        lock (_lock)
        {
            _appended++;
            if (_pending.Length < maxPendingBytes)
            {
                _pending.Append(address, message);
                return;
            }
        }
        long dropped = Interlocked.Increment(ref _dropped);
        if (dropped % 1000 == 1) LinkLog.Dropped(logger, peer, dropped, maxPendingBytes);
    }

    /// <summary>Sends the gathered messages. If a frame is still in flight, they are sent when it completes.</summary>
    public void Flush()
    {
        while (TakeFrame() is { } frame)
        {
            ValueTask sending = network.SendAsync(peer, frame.Written);
            if (!sending.IsCompletedSuccessfully)
            {
                _ = FinishAsync(sending);
                return;
            }
            Release();
        }
    }

    private async Task FinishAsync(ValueTask sending)
    {
        try
        {
            await sending;
        }
        finally
        {
            Release();
        }
        Flush();
    }

    private FrameWriter? TakeFrame()
    {
        lock (_lock)
        {
            if (_inFlight || _pending.MessageCount == 0) return null;
            _inFlight = true;
            (_pending, _sending) = (_sending, _pending);
            _pending.Begin(header);
            return _sending;
        }
    }

    private void Release()
    {
        lock (_lock) _inFlight = false;
    }

    private static FrameWriter NewFrame(FrameHeader header)
    {
        var frame = new FrameWriter();
        frame.Begin(header);
        return frame;
    }
}

internal static partial class LinkLog
{
    [LoggerMessage(45, LogLevel.Warning,
        "{Count} messages to {Peer} dropped so far: the node does not keep up, and {Bound} bytes are queued for it")]
    public static partial void Dropped(ILogger logger, NodeName peer, long count, int bound);
}
