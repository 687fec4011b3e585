using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>One store's continuous backup in a place. See <see cref="LogFile"/> for its files. Thread-safe.</summary>
/// <param name="folder">The store's folder, with its slash; empty if that is the place itself.</param>
/// <param name="readKey">Is called for each file, so that a new key needs no restart.</param>
internal sealed class SegmentLog(IBackupPlace place, string folder, Func<BackupKey?> readKey)
{
    public const int DefaultMaxRequestBytes = 128 << 20;

    /// <summary>A long log is listed less often, so that listing it costs about the same in each hour.</summary>
    private static readonly TimeSpan PausePerFile = TimeSpan.FromMilliseconds(5);

    private readonly Lock _lock = new();

    // The files that AddVerifiedAsync is writing or reading back.
    private readonly HashSet<string> _unfinished = [];
    private VerifiedFiles _verified = VerifiedFiles.None;

    public IBackupPlace Place => place;

    public string Folder => folder;

    public LogIndex Index { get; } = new();

    /// <summary>The other files in the store's folder, as of the last full listing.</summary>
    public IReadOnlyList<PlacedFile> Others { get; private set; } = [];

    /// <summary>The least time between two full listings.</summary>
    public TimeSpan ListingPause { get; private set; }

    /// <summary>Whether the server lets an upload in parts overwrite a file, as Ceph does up to version 19.</summary>
    public bool OverwritesInParts { get; private set; }

    /// <summary>The longest segment for such a server. It is held in memory, and sent in one request.</summary>
    public int MaxRequestBytes { get; init; } = DefaultMaxRequestBytes;

    public VerifiedFiles Verified
    {
        get => Volatile.Read(ref _verified);
        init => _verified = value;
    }

    private string MarkerName => $"{folder}log/promoted";

    /// <summary>The logs among the files of a place.</summary>
    public static SegmentLog[] AllIn(IBackupPlace place, IEnumerable<PlacedFile> files, BackupKey? key) =>
    [
        .. files.Select(LogFile.Of).OfType<LogFile>().GroupBy(file => file.Folder).Select(store =>
        {
            var log = new SegmentLog(place, store.Key, () => key);
            foreach (LogFile file in store) log.Index.Add(file);
            return log;
        }),
    ];

    public override string ToString() => place.Describe($"{folder}log");

    /// <summary>Whether a file has not been read back, and this object is not about to do that.</summary>
    public bool IsUnverified(LogFile file)
    {
        lock (_lock) return !_verified.Covers(file) && !_unfinished.Contains(file.File.Name);
    }

    public void RecordVerified(LogFile file)
    {
        lock (_lock) _verified = _verified.With(file);
    }

    public Task ListAsync(CancellationToken token) => Index.RefreshAsync(async () =>
    {
        ILookup<bool, (PlacedFile File, LogFile? Own)> files =
            (await place.ListAsync(folder, isDeep: true, token)).Select(file => (file, Own(file))).ToLookup(file => file.Item2 is null);
        (Others, ListingPause) = ([.. files[true].Select(file => file.File)], files[false].Count() * PausePerFile);
        return files[false].Select(file => file.Own!);
    }, _ => true);

    /// <inheritdoc cref="RecentListing"/>
    public Task ListRecentAsync(CancellationToken token)
    {
        var listing = new RecentListing(place, folder, token);
        return Index.RefreshAsync(listing.ReadAsync, listing.Covers);
    }

    /// <summary>Lists the segments from a position on. It lists all files if the segment at that position is gone.</summary>
    public async Task ListFromAsync(long position, CancellationToken token)
    {
        await Index.RefreshAsync(async () =>
        {
            List<PlacedFile> files = [];
            for (long next = position; LogFile.SegmentFolderOf(folder, next) is var inner
                && await place.ListAfterAsync(inner, $"{inner}{position:D12}", token) is [_, ..] some;
                next += LogFile.SegmentsInFolder)
                files.AddRange(some);
            return files.Select(Own).OfType<LogFile>();
        }, file => file.Kind == LogFileKind.Second && file.To >= position);
        // Segments are removed oldest first, so all later ones are there if this one is.
        if (Index.EndingAt(position) is not [{ Kind: LogFileKind.Second }, ..]) await ListAsync(token);
    }

    /// <summary>Asks the place for one segment; null if it does not have it.</summary>
    public async Task<LogFile?> FindSegmentAsync(long position, CancellationToken token)
    {
        if (await place.FindAsync(LogFile.NameOf(folder, LogFileKind.Second, position - 1, position), token) is not { } found) return null;
        LogFile segment = LogFile.Of(found)!;
        Index.Add(segment);
        return segment;
    }

    /// <exception cref="BackupException">The file is not what its name says, or the key does not fit.</exception>
    public Task<BackupFile> OpenAsync(LogFile file, CancellationToken token) => OpenAsync(file, cachedBytes: 0, token);

    /// <inheritdoc cref="BackupFile.ProbeAsync"/>
    public Task ProbeAsync(LogFile file, CancellationToken token) => BackupFile.ProbeAsync(file.File.In(place), readKey(), token);

    /// <param name="cachedBytes">A file of up to this length is downloaded now, and only once.</param>
    public async Task<BackupFile> OpenAsync(LogFile file, int cachedBytes, CancellationToken token)
    {
        BackupFile opened = await BackupFile.OpenAsync(await CachedBytes.LoadAsync(file.File.In(place), cachedBytes, token), readKey(), token);
        return opened.Head.Log?.Position == file.To && (opened.Head.Since is null) == (file.Kind == LogFileKind.Full)
            && (opened.Head.Since is null || opened.Head.Sections is not null)
            ? opened
            : throw new BackupException("BadBackup", $"'{opened.Path}' is not the file that its name says; restore an earlier time");
    }

    /// <summary>Opens the files of a chain, and links each to the one before it.</summary>
    /// <exception cref="BackupException">A file does not build on the one before it.</exception>
    public async Task<List<BackupFile>> OpenAsync(List<LogFile> way, CancellationToken token) =>
        Link(await Requests.SendAsync(way, file => OpenAsync(file, token)));

    private static List<BackupFile> Link(List<BackupFile> files)
    {
        foreach ((BackupFile earlier, BackupFile later) in files.Zip(files.Skip(1)))
        {
            later.Earlier = later.Head.Since == earlier.Head.Id ? earlier : throw new BackupException("BadBackup",
                $"'{later.Path}' does not build on '{earlier.Path}'; restore a time up to {earlier.Head.Moment.UtcDateTime:s}Z");
        }
        return files;
    }

    /// <summary>Opens a cut with its chain. If a file cannot be opened, it excludes it and tries another chain.</summary>
    /// <exception cref="BackupException">A file of the chain is missing or damaged.</exception>
    public async Task<BackupFile> OpenCutAsync(long position, CancellationToken token)
    {
        Exception? damage = null;
        while (Index.FindWay(position) is { } way)
        {
            List<BackupFile> files = [.. (await Requests.SendAsync(way, TryOpenAsync)).OfType<BackupFile>()];
            if (files.Count == way.Count) return Link(files)[^1];
        }
        if (damage is not null) throw damage;
        string advice = Index.FindRestorable().FindAll(earlier => earlier < position) is [.., var last]
            ? $"name '{place.Describe(Index.EndingAt(last)[0].File.Name)}' to restore the last moment before that"
            : "restore a later time";
        throw new BackupException("FileNotFound", $"'{this}' lacks a file in the chain of its position {position}; put it back, or {advice}");

        async Task<BackupFile?> TryOpenAsync(LogFile file)
        {
            try
            {
                return await OpenAsync(file, token);
            }
            catch (Exception failure) when (failure is BackupException { Code: "BadBackup" } or UnauthorizedAccessException)
            {
                damage ??= failure;
                Index.Exclude(file);
                return null;
            }
        }
    }

    /// <summary>Writes a file unless it exists. The file leads to the position in its head.</summary>
    /// <param name="onWritten">Is called after each block, with the size of the keys and values so far.</param>
    /// <returns>The file and the number of its rows; null if it exists.</returns>
    /// <exception cref="SegmentTooLargeException">Nothing was written.</exception>
    public async Task<(LogFile File, long Rows)?> TryAddAsync(LogFileKind kind, long from, BackupHead head,
        IAsyncEnumerable<BackupRow> rows, Func<long, ValueTask>? onWritten, CancellationToken token)
    {
        string name = LogFile.NameOf(folder, kind, from, head.Log!.Position);
        (long count, long length) = (0, 0);
        bool isNew = await TryCreateAsync(kind, name, async write =>
        {
            BackupWriter? writer = null;
            using (writer = new BackupWriter(readKey(), async bytes =>
            {
                length += bytes.Length;
                await write(bytes);
                if (onWritten is not null) await onWritten(writer!.KeyValueBytes);
            }))
                count = await writer.WriteAsync(head, rows);
        }, token);
        return isNew ? (LogFile.Of(new PlacedFile(name, length))!, count) : null;
    }

    /// <summary>Writes a merged file or a full backup, and reads it back.</summary>
    /// <remarks>If the file exists, it has the same content and is only verified.</remarks>
    /// <param name="onStored">Runs when the file is in the destination, before it is read back.</param>
    public async Task AddVerifiedAsync(LogFileKind kind, long from, BackupHead head, IAsyncEnumerable<BackupRow> rows,
        Func<long, ValueTask>? onWritten, CancellationToken token, Func<Task>? onStored = null)
    {
        string name = LogFile.NameOf(folder, kind, from, head.Log!.Position);
        LogFile file = LogFile.Of(new PlacedFile(name, 0))!;
        lock (_lock) _unfinished.Add(name);
        try
        {
            (LogFile File, long Rows)? added = await TryAddAsync(kind, from, head, rows, onWritten, token);
            file = added?.File ?? LogFile.Of(await place.FindAsync(name, token)
                ?? throw new IOException($"A file of '{this}' was removed while it was written."))!;
            if (onStored is not null) await onStored();
            await ReadBackAsync(file, head, added?.Rows, token);
        }
        catch when (Index.IsUsable(file))
        {
            // The file may be in the destination although this call has failed. If a listing finds it, the checker verifies it.
            Index.Suspect(file);
            throw;
        }
        finally
        {
            lock (_lock) _unfinished.Remove(name);
        }
    }

    /// <summary>Adds a sound file to the index, and removes a damaged one from the destination.</summary>
    /// <param name="rows">The number of rows that were written; null if the file already existed.</param>
    private async Task ReadBackAsync(LogFile file, BackupHead head, long? rows, CancellationToken token)
    {
        try
        {
            BackupFile stored = await OpenAsync(file, token);
            (long kept, long deletions) = await stored.VerifyAsync(token);
            if (stored.Head.Id != head.Id || kept + deletions != (rows ?? kept + deletions))
                throw new BackupException("BadBackup", $"'{stored.Path}' does not hold what was written to it");
        }
        catch (BackupException)
        {
            // A restore would prefer it to the files that it was made from. If it cannot be removed, it stays excluded.
            Index.Exclude(file);
            Index.Add(file);
            await RemoveAsync(file, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            throw;
        }
        RecordVerified(file);
        Index.Remove(file);
        Index.Add(file);
    }

    public async Task RemoveAsync(LogFile file, CancellationToken token)
    {
        await place.DeleteAsync(file.File.Name, token);
        Index.Remove(file);
    }

    /// <summary>Looks for the marker that a promotion leaves. Nothing removes it.</summary>
    public async Task<bool> FindMarkerAsync(CancellationToken token) => await place.FindAsync(MarkerName, token) is not null;

    /// <summary>Leaves the marker of a promotion.</summary>
    public Task AddMarkerAsync(Guid successor, CancellationToken token) => TryAddTextAsync(
        MarkerName, $"The standby {successor:N} was promoted. The store of this folder must never serve again.\n", token);

    /// <summary>Some servers ignore the condition of a write. Two silos could then both take one position.</summary>
    /// <param name="inParts">Whether the caller also writes large files, for which a server checks the condition elsewhere.</param>
    /// <exception cref="BackupException">The place overwrites files that exist, or refuses the condition.</exception>
    public async Task RequireConditionalWritesAsync(bool inParts, CancellationToken token)
    {
        const string Text = "Shows that this destination refuses to overwrite a file.\n";
        string name = $"{folder}log/probe";
        try
        {
            if (await TryAddTextAsync(name, Text, token) && await TryAddTextAsync(name, Text, token))
                throw Unsupported("overwrites a file although it is told not to");
            if (inParts)
                OverwritesInParts = await place.TryCreateInPartsAsync(name, System.Text.Encoding.ASCII.GetBytes(Text), token);
        }
        catch (IOException failure) when (failure.InnerException is NotSupportedException refusal)
        {
            throw Unsupported($"has no conditional writes ({refusal.Message.TrimEnd('.')})");
        }

        BackupException Unsupported(string why) => new("Unsupported",
            $"'{place.Describe("")}' {why}, so it cannot keep continuous backups; use a server that supports If-None-Match");
    }

    /// <summary>
    /// Only segments decide between two writers. All other files of one name hold the same rows, so a look before the
    /// upload is enough for them.
    /// </summary>
    private async Task<bool> TryCreateAsync(
        LogFileKind kind, string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token)
    {
        if (!OverwritesInParts) return await place.TryCreateAsync(name, fillAsync, token);
        if (kind != LogFileKind.Second)
            return await place.FindAsync(name, token) is null && await place.TryCreateAsync(name, fillAsync, token);
        using var content = new MemoryStream();
        await fillAsync(bytes => content.Length + bytes.Length > MaxRequestBytes
            ? throw new SegmentTooLargeException($"the changes exceed the {MaxRequestBytes >> 20} MiB of one request")
            : content.WriteAsync(bytes, token));
        return await place.TryCreateAtOnceAsync(name, new(content.GetBuffer(), 0, (int)content.Length), token);
    }

    private Task<bool> TryAddTextAsync(string name, string text, CancellationToken token) =>
        place.TryCreateAsync(name, write => write(System.Text.Encoding.ASCII.GetBytes(text)).AsTask(), token);

    private LogFile? Own(PlacedFile file) => LogFile.Of(file) is { } found && found.Folder == folder ? found : null;
}
