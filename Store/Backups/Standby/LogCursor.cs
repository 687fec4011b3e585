namespace Orleans.Raft.Backups;

/// <summary>Finds the file that takes a standby further, mostly without listing the log. Calls must not overlap.</summary>
internal sealed class LogCursor(SegmentLog log, TimeProvider time)
{
    public const string HoleCode = "FileNotFound";

    /// <summary>A file is verified before it is loaded. Up to this length it stays in memory meanwhile, and is downloaded once.</summary>
    private const int MostCachedBytes = 32 << 20;

    /// <summary>Only a listing shows the segments behind a hole.</summary>
    private static readonly TimeSpan ListingPeriod = TimeSpan.FromSeconds(30);

    /// <summary>A standby whose cut is this old looks for merged files, which are faster.</summary>
    private static readonly TimeSpan FarBehind = TimeSpan.FromMinutes(5);

    private long? _listedAt, _allListedAt;
    private BackupException? _wrongKey;

    public SegmentLog Log => log;

    public BackupException Hole(long position) => new(HoleCode,
        $"'{log}' lacks a sound file after its position {position}; the standby continues once the first cluster has taken a full backup");

    /// <summary>Lets the next hole cause a full listing at once.</summary>
    public void AllowListing() => _allListedAt = null;

    /// <summary>Opens and verifies a cut with its chain; null if the log no longer has it.</summary>
    public async Task<BackupFile?> TryOpenCutAsync(long position, CancellationToken token)
    {
        await log.ListAsync(token);
        try
        {
            BackupFile cut = await log.OpenCutAsync(position, token);
            for (BackupFile? file = cut; file is not null; file = file.Earlier) await file.VerifyAsync(token);
            return cut;
        }
        catch (BackupException gone) when (gone.Code is HoleCode or "BadBackup")
        {
            return null;
        }
    }

    /// <summary>Opens and verifies the latest full backup, which must be at least at a position.</summary>
    public async Task<BackupFile> OpenFullAsync(long position, CancellationToken token)
    {
        await log.ListAsync(token);
        if (log.Index.All(LogFileKind.Full) is not [.., var latest] || latest.To < position) throw Hole(position);
        BackupFile full = await log.OpenAsync(latest, token);
        await full.VerifyAsync(token);
        return full;
    }

    /// <summary>The head of the last file that the listings have shown.</summary>
    public async Task<BackupHead> ReadLastAsync(CancellationToken token)
    {
        if (log.Index.EndingAt(log.Index.Tip) is [var last, ..]) return (await log.OpenAsync(last, token)).Head;
        // Only its position is needed to follow it.
        return new BackupHead(Guid.Empty, time.GetUtcNow(), 0, null, null) { Log = new LogStamp(log.Index.Tip, 0, 0) };
    }

    public async Task<bool> IsLastAsync(long position, CancellationToken token) =>
        log.Index.Tip <= position && await log.FindSegmentAsync(position + 1, token) is null;

    /// <summary>Opens and verifies a file that leads on from a cut; null if that is the last one.</summary>
    /// <exception cref="BackupException">The log continues, but not from this cut.</exception>
    public async Task<BackupFile?> FindNextAsync(Guid cut, DateTimeOffset moment, CancellationToken token)
    {
        long position = LogFile.PositionIn(cut)!.Value;
        if (time.IsDue(_listedAt, ListingPeriod))
        {
            await log.ListFromAsync(position, token);
            Array.ForEach(log.Index.Where(file => file.To < position), log.Index.Remove);
            _listedAt = time.GetTimestamp();
        }
        if (await IsLastAsync(position, token)) return null;
        bool isFar = time.GetUtcNow() - moment > FarBehind && log.Index.Tip > position + 1;
        if (isFar && time.IsDue(_allListedAt, FarBehind)) await ListAllAsync(token);
        _wrongKey = null;
        if (await TryOpenAsync(cut, position, token) is { } next) return next;
        if (time.IsDue(_allListedAt, log.ListingPause)) await ListAllAsync(token);
        return await TryOpenAsync(cut, position, token) ?? throw _wrongKey ?? Hole(position);
    }

    private async Task ListAllAsync(CancellationToken token)
    {
        await log.ListAsync(token);
        _allListedAt = time.GetTimestamp();
    }

    /// <summary>A merged file also leads on from the cuts within it. A full backup is the last resort.</summary>
    private async Task<BackupFile?> TryOpenAsync(Guid cut, long position, CancellationToken token)
    {
        IEnumerable<LogFile> files = log.Index.Tip == position + 1 ? log.Index.EndingAt(position + 1)
            : log.Index.Where(file => file.To > position).Where(log.Index.IsUsable);
        foreach (LogFile file in files.Where(file => file.From <= position || file.Kind == LogFileKind.Full)
            .OrderBy(file => (file.Kind == LogFileKind.Full, file.From < position, -file.To)))
        {
            try
            {
                BackupFile opened = await log.OpenAsync(file, MostCachedBytes, token);
                // A damaged file must be found before a part of it is loaded.
                await opened.VerifyAsync(token);
                if (file.From != position || opened.Head.Since == cut) return opened;
            }
            catch (BackupException damage) when (damage.Code == "BadBackup")
            {
                // Another file may lead on.
            }
            catch (BackupException wrongKey) when (wrongKey.Code == "BadKey")
            {
                // A full backup with the new key may lead on.
                _wrongKey = wrongKey;
                continue;
            }
            catch (IOException)
            {
                // The file may have been merged and removed.
                _listedAt = _allListedAt = null;
                log.Index.Remove(file);
                throw;
            }
            log.Index.Exclude(file);
        }
        return null;
    }
}
