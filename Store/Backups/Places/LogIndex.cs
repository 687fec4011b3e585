namespace Orleans.Raft.Backups;

/// <summary>The files of one continuous backup, and the ways that lead through them. Thread-safe.</summary>
internal sealed class LogIndex
{
    private readonly Lock _lock = new();
    private readonly Dictionary<long, List<LogFile>> _byEnd = [];

    // Files that no way may use: damaged ones, and segments that build on no cut.
    private readonly HashSet<string> _excluded = [];

    // Files that may have changed since they were verified.
    private readonly HashSet<string> _suspects = [];

    // For each listing under way: the files that have come or gone since it began, about which it may be wrong.
    private readonly List<HashSet<string>> _listings = [];
    private bool? _isWhole;

    /// <summary>The latest position that has a file; -1 if there is none.</summary>
    public long Tip { get; private set; } = -1;

    /// <summary>Whether the latest position can be restored. A restore takes the shortest way, and cannot go around damage inside a file.</summary>
    public bool IsWhole
    {
        get
        {
            lock (_lock) return _isWhole ??= FindWay(Tip, null, FilesAt)?.TrueForAll(IsUsable) ?? false;
        }
    }

    /// <summary>Ordered by their ends.</summary>
    public LogFile[] All(LogFileKind? kind = null) => Where(file => file.Kind == (kind ?? file.Kind));

    /// <inheritdoc cref="All"/>
    public LogFile[] Where(Func<LogFile, bool> holds)
    {
        lock (_lock) return [.. _byEnd.Values.SelectMany(files => files).Where(holds).OrderBy(file => file.To)];
    }

    /// <summary>The files that lead to a position, the smallest kind first.</summary>
    public LogFile[] FilesAt(long position)
    {
        lock (_lock) return [.. _byEnd.GetValueOrDefault(position) ?? []];
    }

    /// <summary>The usable ones among <see cref="FilesAt"/>.</summary>
    public LogFile[] EndingAt(long position) => Array.FindAll(FilesAt(position), IsUsable);

    /// <summary>The files that must be verified, and then admitted or excluded.</summary>
    public LogFile[] Suspects()
    {
        lock (_lock) return _suspects.Count == 0 ? [] : Where(file => _suspects.Contains(file.File.Name));
    }

    public LogIndex Copy()
    {
        lock (_lock)
        {
            var copy = new LogIndex { Tip = Tip, _isWhole = IsWhole };
            foreach ((long end, List<LogFile> files) in _byEnd) copy._byEnd[end] = [.. files];
            copy._excluded.UnionWith(_excluded);
            return copy;
        }
    }

    public void Suspect(LogFile file)
    {
        lock (_lock) _suspects.Add(file.File.Name);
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
            if (file.Kind != LogFileKind.Second || file.From != Tip || !IsUsable(file)) _isWhole = null;
            Put(file);
        }
    }

    public void Remove(LogFile file)
    {
        lock (_lock)
        {
            // Forget may suspect the name again.
            Admit(file);
            Forget(file);
            _isWhole = null;
        }
    }

    public void Admit(LogFile file)
    {
        lock (_lock)
        {
            _suspects.Remove(file.File.Name);
            if (_excluded.Remove(file.File.Name)) _isWhole = null;
        }
    }

    public void Exclude(LogFile file)
    {
        lock (_lock)
        {
            _suspects.Remove(file.File.Name);
            _excluded.Add(file.File.Name);
            _isWhole = null;
        }
    }

    /// <summary>Replaces what is known by a listing. The tip stays, because a position is never taken twice.</summary>
    /// <param name="isListed">Whether the listing would show a file.</param>
    public async Task RefreshAsync(Func<Task<IEnumerable<LogFile>>> list, Predicate<LogFile> isListed)
    {
        HashSet<string> changed = [];
        lock (_lock) _listings.Add(changed);
        try
        {
            LogFile[] listed = [.. await list()];
            HashSet<string> names = [.. listed.Select(file => file.File.Name)];
            lock (_lock)
            {
                _listings.Remove(changed);
                Array.ForEach(Where(file => isListed(file) && !names.Contains(file.File.Name) && !changed.Contains(file.File.Name)), Forget);
                foreach (LogFile file in listed.Where(file => !changed.Contains(file.File.Name))) Put(file);
                _isWhole = null;
            }
        }
        finally
        {
            lock (_lock) _listings.Remove(changed);
        }
    }

    /// <summary>The fewest files that lead to a position, oldest first; null if there is no way.</summary>
    /// <param name="from">Where the way begins; null for any full backup.</param>
    public List<LogFile>? FindWay(long to, long? from = null) => FindWay(to, from, EndingAt);

    private static List<LogFile>? FindWay(long to, long? from, Func<long, LogFile[]> filesAt)
    {
        // For each position that the search has reached backwards: the file that leads on from there.
        Dictionary<long, LogFile> onwards = [];
        for (Queue<long> open = new([to]); open.TryDequeue(out long position);)
        {
            LogFile[] files = filesAt(position);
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

    private void Forget(LogFile file)
    {
        if (_byEnd.TryGetValue(file.To, out List<LogFile>? files) && files.RemoveAll(other => other.File.Name == file.File.Name) > 0
            && files.Count == 0)
            _byEnd.Remove(file.To);
        // Segments are removed oldest first, so this one was lost. A slow shipper may yet write another in its place.
        if (file.Kind == LogFileKind.Second && FilesAt(file.From) is [{ Kind: LogFileKind.Second }, ..]) _suspects.Add(file.File.Name);
        _listings.ForEach(changed => changed.Add(file.File.Name));
    }

    private void Put(LogFile file)
    {
        List<LogFile> files = _byEnd.TryGetValue(file.To, out List<LogFile>? known) ? known : _byEnd[file.To] = [];
        // Some requests give the time only in whole seconds. It can go backwards, because an upload is dated by its start.
        if (files.Find(other => other.File.Name == file.File.Name)?.File is { } before && (before.Length != file.File.Length
            || (before.IsArchived && !file.File.IsArchived) || (file.File.Written - before.Written)?.Duration() > TimeSpan.FromSeconds(1)))
            _suspects.Add(file.File.Name);
        files.RemoveAll(other => other.File.Name == file.File.Name);
        files.Insert(files.FindLastIndex(other => other.Kind <= file.Kind) + 1, file);
        _listings.ForEach(changed => changed.Add(file.File.Name));
        Tip = Math.Max(Tip, file.To);
    }
}
