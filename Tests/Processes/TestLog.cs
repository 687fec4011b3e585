namespace Orleans.Raft.Processes;

/// <summary>The first and the last lines that the silos of a test have logged. Thread-safe.</summary>
public sealed class TestLog
{
    private const int LinesAtEachEnd = 150;

    private static readonly AsyncLocal<TestLog?> s_current = new();

    private readonly List<string> _lines = [];
    private int _omitted;

    /// <summary>The log of the test that runs this code; null outside a suite.</summary>
    public static TestLog? Current
    {
        get => s_current.Value;
        set => s_current.Value = value;
    }

    public void Add(string source, string line)
    {
        lock (_lines)
        {
            _lines.Add($"{DateTime.UtcNow:HH:mm:ss.fff} {source}: {line}");
            if (_lines.Count <= 2 * LinesAtEachEnd) return;
            _lines.RemoveAt(LinesAtEachEnd);
            _omitted++;
        }
    }

    public void Clear()
    {
        lock (_lines)
        {
            _lines.Clear();
            _omitted = 0;
        }
    }

    public override string ToString()
    {
        lock (_lines)
        {
            return string.Join('\n', _omitted == 0 ? _lines
                : [.. _lines[..LinesAtEachEnd], $"({_omitted} lines are omitted)", .. _lines[LinesAtEachEnd..]]);
        }
    }
}
