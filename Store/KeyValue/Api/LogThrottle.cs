namespace Orleans.Raft.KeyValue;

/// <summary>Limits a repeated log message to one in each period. Not thread-safe.</summary>
/// <param name="startsOpen">Whether the first message passes at once. Otherwise a period must elapse first.</param>
internal sealed class LogThrottle(TimeProvider time, TimeSpan period, bool startsOpen = false)
{
    private long? _periodStart = startsOpen ? null : time.GetTimestamp();

    /// <summary>Whether the message is due. If it is, the next period begins.</summary>
    public bool TryPass()
    {
        if (_periodStart is { } start && time.GetElapsedTime(start) < period) return false;
        _periodStart = time.GetTimestamp();
        return true;
    }
}
