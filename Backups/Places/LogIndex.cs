namespace Orleans.Raft.Backups;

/// <summary>The files of one continuous backup, and the ways that lead through them. Thread-safe.</summary>
internal sealed class LogIndex
{
    private readonly Lock _lock = new();
    private readonly Dictionary<long, List<LogFile>> _byEnd = [];

    // Files that no way may use: damaged ones, and segments that build on no cut.
    private readonly HashSet<string> _excluded = [];

    // When each file was added, so that a listing which began earlier does not forget it.
    private readonly Dictionary<string, long> _addedAt = [];
    private long _additions;
    private bool? _isWhole;

    /// <summary>The latest position that has a file; -1 if there is none.</summary>
    public long Tip { get; private set; } = -1;

    /// <summary>Whether the latest position can be restored.</summary>
    public bool IsWhole
    {
        get
        {
            lock (_lock) return _isWhole ??= FindWay(Tip) is not null;
        }
    }

    /// <summary>Ordered by their ends.</summary>
    public LogFile[] All(LogFileKind? kind = null)
    {
        lock (_lock)
            return [.. _byEnd.Values.SelectMany(files => files).Where(file => file.Kind == (kind ?? file.Kind)).OrderBy(file => file.To)];
    }

    /// <summary>The usable files that lead to a position, the smallest kind first.</summary>
    public LogFile[] EndingAt(long position)
    {
        lock (_lock)
            return [.. (_byEnd.GetValueOrDefault(position) ?? []).Where(file => !_excluded.Contains(file.File.Name)).OrderBy(file => file.Kind)];
    }

    public bool IsUsable(LogFile file)
    {
        lock (_lock) return !_excluded.Contains(file.File.Name);
    }

    public void Add(LogFile file)
    {
        lock (_lock)
        {
            // The next segment leads on from the last one.
            if (file.Kind != LogFileKind.Second || file.From != Tip) _isWhole = null;
            _addedAt[file.File.Name] = ++_additions;
            Put(file);
        }
    }

    public void Remove(LogFile file)
    {
        lock (_lock)
        {
            if (_byEnd.TryGetValue(file.To, out List<LogFile>? files) && files.RemoveAll(other => other.File.Name == file.File.Name) > 0
                && files.Count == 0)
                _byEnd.Remove(file.To);
            _excluded.Remove(file.File.Name);
            _isWhole = null;
        }
    }

    public void Exclude(LogFile file)
    {
        lock (_lock)
        {
            _excluded.Add(file.File.Name);
            _isWhole = null;
        }
    }

    /// <summary>Replaces what is known by a listing. The tip stays, because a position is never taken twice.</summary>
    /// <param name="isListed">Whether the listing would show a file.</param>
    public async Task RefreshAsync(Func<Task<IEnumerable<LogFile>>> list, Predicate<LogFile> isListed)
    {
        long began;
        lock (_lock) began = _additions;
        LogFile[] listed = [.. await list()];
        lock (_lock)
        {
            foreach ((string name, long _) in _addedAt.Where(added => added.Value <= began).ToArray()) _addedAt.Remove(name);
            foreach ((long end, List<LogFile> files) in _byEnd.ToArray())
            {
                files.RemoveAll(file => isListed(file) && !_addedAt.ContainsKey(file.File.Name));
                if (files.Count == 0) _byEnd.Remove(end);
            }
            Array.ForEach(listed, Put);
            _isWhole = null;
        }
    }

    /// <summary>The fewest files that lead to a position, oldest first; null if there is no way.</summary>
    /// <param name="from">Where the way begins; null for any full backup.</param>
    public List<LogFile>? FindWay(long to, long? from = null)
    {
        // For each position that the search has reached backwards: the file that leads on from there.
        Dictionary<long, LogFile> onwards = [];
        for (Queue<long> open = new([to]); open.TryDequeue(out long position);)
        {
            LogFile[] files = EndingAt(position);
            LogFile? full = from is null ? Array.Find(files, file => file.Kind == LogFileKind.Full) : null;
            if (full is not null || position == from)
            {
                List<LogFile> way = full is null ? [] : [full];
                for (; position != to; position = way[^1].To) way.Add(onwards[position]);
                return way;
            }
            foreach (LogFile file in files.Where(file => file.Kind != LogFileKind.Full && !(file.From < from)))
                if (onwards.TryAdd(file.From, file)) open.Enqueue(file.From);
        }
        return null;
    }

    /// <summary>All positions that can be restored, in order.</summary>
    public List<long> FindRestorable()
    {
        HashSet<long> reached = [];
        return [.. All().Where(file => IsUsable(file) && (file.Kind == LogFileKind.Full || reached.Contains(file.From)) && reached.Add(file.To))
            .Select(file => file.To)];
    }

    private void Put(LogFile file)
    {
        List<LogFile> files = _byEnd.TryGetValue(file.To, out List<LogFile>? known) ? known : _byEnd[file.To] = [];
        files.RemoveAll(other => other.File.Name == file.File.Name);
        files.Add(file);
        Tip = Math.Max(Tip, file.To);
    }
}
