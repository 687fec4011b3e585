namespace Orleans.Raft.Shell;

/// <summary>Previously entered lines, and the user's current position among them.</summary>
internal sealed class LineHistory
{
    private const int MaxLines = 1000;

    private readonly List<string> _lines = [];
    private string _unfinished = "";
    private int _at;

    /// <summary>Adds a line, unless it is blank or equals the last one, and returns to the end of the
    /// history.</summary>
    public void Add(string line)
    {
        if (!string.IsNullOrWhiteSpace(line) && (_lines.Count == 0 || _lines[^1] != line)) _lines.Add(line);
        if (_lines.Count > MaxLines) _lines.RemoveAt(0);
        _at = _lines.Count;
    }

    /// <summary>The previous line; null if there is none. Keeps <paramref name="current"/>, the unfinished line, for
    /// <see cref="Newer"/>.</summary>
    public string? Older(string current)
    {
        if (_at == 0) return null;
        if (_at == _lines.Count) _unfinished = current;
        return _lines[--_at];
    }

    /// <summary>The next line, or the unfinished line at the end; null if there is none.</summary>
    public string? Newer()
    {
        if (_at == _lines.Count) return null;
        return ++_at == _lines.Count ? _unfinished : _lines[_at];
    }
}
