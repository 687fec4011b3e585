namespace Orleans.Raft.Chaos;

/// <summary>Tells from RocksDB's files when a silo's engine is at work.</summary>
internal static class EngineMoments
{
    /// <summary>Completes when a batch reaches RocksDB's own log.</summary>
    /// <param name="data">A directory above the silo's.</param>
    public static Task WriteAsync(string data, CancellationToken cancellation) => WatchAsync(data,
        change => change is { ChangeType: WatcherChangeTypes.Changed } && IsLog(change), cancellation);

    /// <summary>Completes when a compaction begins a file.</summary>
    /// <param name="data">A directory above the silo's.</param>
    public static Task CompactionAsync(string data, CancellationToken cancellation)
    {
        // A write buffer gets a new log before it becomes a table. Any further table comes from a compaction.
        int buffers = 1;
        return WatchAsync(data, change =>
        {
            if (change.ChangeType != WatcherChangeTypes.Created) return false;
            if (IsLog(change)) buffers++;
            return Path.GetExtension(change.FullPath) == ".sst" && --buffers < 0;
        }, cancellation);
    }

    /// <summary>Completes when a file for ingestion is begun, or when RocksDB then links it into its folder.</summary>
    /// <param name="data">A directory above the silo's.</param>
    public static Task IngestionAsync(string data, bool isLinked, CancellationToken cancellation)
    {
        bool isBegun = false;
        return WatchAsync(data, change =>
        {
            if (change.ChangeType != WatcherChangeTypes.Created) return false;
            isBegun |= Path.GetExtension(change.FullPath) == ".unfinished";
            return isBegun && (!isLinked || Path.GetExtension(change.FullPath) == ".sst");
        }, cancellation);
    }

    private static bool IsLog(FileSystemEventArgs change) => Path.GetExtension(change.FullPath) == ".log";

    private static async Task WatchAsync(
        string data, Func<FileSystemEventArgs, bool> isMoment, CancellationToken cancellation)
    {
        var seen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var watcher =
            new FileSystemWatcher(Directory.EnumerateDirectories(data, "rows", SearchOption.AllDirectories).Single());
        watcher.Created += Note;
        watcher.Changed += Note;
        watcher.EnableRaisingEvents = true;
        await seen.Task.WaitAsync(cancellation);

        void Note(object sender, FileSystemEventArgs change)
        {
            if (isMoment(change)) seen.TrySetResult();
        }
    }
}
