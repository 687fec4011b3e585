namespace Orleans.Raft.Grains;

/// <summary>
/// Flow control for the frames sent to one silo. Most frames are sent one-way, because a reply costs as much as a
/// frame. To keep frames from piling up at a silo that hangs, the sender periodically waits for a reply, which also
/// confirms all earlier frames. After a missing reply, every frame requires a reply until the silo responds again.
/// Thread-safe.
/// </summary>
internal sealed class FrameWindow
{
    /// <summary>At least one frame in this many requires a reply.</summary>
    public const int MaxFrames = 16;

    /// <summary>How many bytes may be sent unconfirmed. The frame that exceeds this limit requires a reply.</summary>
    public const int MaxBytes = 1 << 20;

    private readonly Lock _lock = new();
    private int _frames;
    private long _bytes;
    private bool _isUnanswered;

    /// <summary>
    /// Returns true if the next frame may be sent one-way. Otherwise the caller must wait for a reply and pass the
    /// outcome to <see cref="NoteReply"/>.
    /// </summary>
    public bool TryPass(int bytes)
    {
        lock (_lock)
        {
            _frames++;
            _bytes += bytes;
            return !_isUnanswered && _frames < MaxFrames && _bytes <= MaxBytes;
        }
    }

    /// <param name="came">False if no reply came in time, or if the frame could not be sent.</param>
    public void NoteReply(bool came)
    {
        lock (_lock)
        {
            _isUnanswered = !came;
            if (came) (_frames, _bytes) = (0, 0);
        }
    }
}
