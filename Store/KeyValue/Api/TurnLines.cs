namespace Orleans.Raft.KeyValue;

/// <summary>A client's lines, one for each key for which its callbacks contend now. Thread-safe.</summary>
internal sealed class TurnLines(TimeProvider time, TimeSpan timeout)
{
    private readonly long _start = time.GetTimestamp();
    private readonly Dictionary<ulong, TurnLine> _lines = [];

    /// <summary>The keys that a commit in flight has read and writes.</summary>
    private readonly HashSet<ulong> _claimed = [];

    /// <summary>Guards the lines and their turns.</summary>
    public Lock Lock { get; } = new();

    public TimeSpan Now => time.GetElapsedTime(_start);

    public TimeSpan Timeout => timeout;

    /// <summary>A hash of a key (FNV-1a). Keys with the same name share a line, which affects only speed.</summary>
    public static ulong NameOf(ReadOnlyMemory<byte> key)
    {
        ulong hash = 14695981039346656037;
        foreach (byte one in key.Span) hash = unchecked((hash ^ one) * 1099511628211);
        return hash;
    }

    /// <summary>Reserves a key for a commit; false if another commit has it, or callbacks wait for it.</summary>
    public bool TryClaim(ulong name)
    {
        lock (Lock) return !_lines.ContainsKey(name) && _claimed.Add(name);
    }

    public void Release(List<ulong> names)
    {
        lock (Lock)
        {
            foreach (ulong name in names) _claimed.Remove(name);
        }
    }

    /// <summary>Adds a call to the end of a key's line. The call must leave its turn when it ends.</summary>
    /// <param name="attemptTime">How long the attempt that has lost took.</param>
    /// <param name="end">When the call ends unless the line moves.</param>
    /// <param name="latestEnd">When the call ends even if the line moves.</param>
    public Turn Join(ReadOnlyMemory<byte> key, TimeSpan attemptTime, TimeSpan end, TimeSpan latestEnd)
    {
        ulong name = NameOf(key);
        lock (Lock)
        {
            if (!_lines.TryGetValue(name, out TurnLine? line))
            {
                _lines[name] = line = new TurnLine(this, name, attemptTime);
                line.StartTimer(time);
            }
            return line.Add(end, latestEnd);
        }
    }

    /// <summary>A turn for a call that may not wait in a line. It only spaces out the call's attempts.</summary>
    public Turn Outside(TimeSpan attemptTime, TimeSpan end) => new(new TurnLine(this, name: 0, attemptTime), end, end);

    /// <summary>The caller holds the lock.</summary>
    public void Remove(ulong name) => _lines.Remove(name);
}
