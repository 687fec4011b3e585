namespace Orleans.Raft.Storage;

/// <summary>Tracks how long a disk or a database is taking to answer, and why. May be read from any thread.</summary>
internal sealed class Stall(TimeProvider time)
{
    // For each second of the last minute, the longest wait that ended in it. The array is its own lock.
    private readonly (long Second, TimeSpan Longest)[] _seconds = new (long, TimeSpan)[60];

    // The timestamp at which the wait began, plus one; 0 if there is no wait.
    private long _since;
    private volatile string? _trouble;

    /// <summary>The length of the current wait; zero if there is none.</summary>
    public TimeSpan Length =>
        Interlocked.Read(ref _since) is not 0 and var since ? time.GetElapsedTime(since - 1) : TimeSpan.Zero;

    /// <summary>
    /// The database's error, or a note that it is unreachable. Null if there is no wait, or its reason is unknown.
    /// </summary>
    public string? Trouble
    {
        get => _trouble;
        set => _trouble = value;
    }

    /// <summary>The longest wait of the last minute, including one that is under way.</summary>
    public TimeSpan LongestOfLastMinute
    {
        get
        {
            long tooOld = (time.GetTimestamp() / time.TimestampFrequency) - _seconds.Length;
            lock (_seconds) return _seconds.Where(s => s.Second > tooOld).Select(s => s.Longest).Append(Length).Max();
        }
    }

    public void Begin() => Interlocked.Exchange(ref _since, time.GetTimestamp() + 1);

    public void End()
    {
        long since = Interlocked.Exchange(ref _since, 0);
        _trouble = null;
        if (since == 0) return;
        long now = time.GetTimestamp(), second = now / time.TimestampFrequency;
        TimeSpan length = time.GetElapsedTime(since - 1, now);
        lock (_seconds)
        {
            ref (long Second, TimeSpan Longest) slot = ref _seconds[Math.Abs(second % _seconds.Length)];
            if (slot.Second != second || slot.Longest < length) slot = (second, length);
        }
    }
}
