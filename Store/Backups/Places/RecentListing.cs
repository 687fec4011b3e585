using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// Lists a log's last position, and the way to it from the last full backup, with a few requests at any age. It looks for smaller files
/// only where the larger ones leave a gap.
/// </summary>
internal sealed class RecentListing(IBackupPlace place, string folder, CancellationToken token)
{
    private readonly List<LogFile> _files = [];
    private List<(long From, long To)> _gaps = [];

    /// <summary>Whether the finished listing would have shown a file.</summary>
    public bool Covers(LogFile file) => file.Kind >= LogFileKind.Hour || _gaps.Exists(gap => gap.From <= file.To && file.To <= gap.To);

    public async Task<IEnumerable<LogFile>> ReadAsync()
    {
        Task<IReadOnlyList<string>> folders = place.ListFoldersAsync($"{folder}log/seconds/", token);
        Task<List<IReadOnlyList<PlacedFile>>> large =
            Requests.SendAsync(["full", "hours"], (string kind) => place.ListAsync($"{folder}log/{kind}/", isDeep: false, token));
        await Tasks.AwaitAllAsync([folders, large]);
        Add((await large).SelectMany(files => files));
        _gaps = FindGaps();
        // A name begins with the file's first position, which may lie before the gap.
        Add(await place.ListAfterAsync($"{folder}log/minutes/",
            LogFile.NameOf(folder, LogFileKind.Minute, Math.Max(0, _gaps[0].From - LogFile.SegmentsInFolder), 0), token));
        _gaps = FindGaps();
        Add((await Requests.SendAsync(
            from inner in await folders
            from gap in _gaps.Where(gap => string.CompareOrdinal(LogFile.SegmentFolderOf(folder, gap.From), inner) <= 0
                && string.CompareOrdinal(inner, LogFile.SegmentFolderOf(folder, gap.To)) <= 0).Take(1)
            select (Folder: inner, After: $"{inner}{gap.From:D12}"),
            part => place.ListAfterAsync(part.Folder, part.After, token))).SelectMany(files => files));
        return _files;
    }

    private void Add(IEnumerable<PlacedFile> files) => _files.AddRange(files.Select(LogFile.Of).OfType<LogFile>());

    /// <summary>The last gap reaches to the highest possible position.</summary>
    private List<(long From, long To)> FindGaps()
    {
        List<(long, long)> gaps = [];
        long reached = LastOf(LogFileKind.Full) ?? LastOf(LogFileKind.Hour) ?? 0;
        foreach (LogFile file in _files.OrderBy(file => (file.From, -file.To)).Where(file => file.From >= reached))
        {
            if (file.From > reached) gaps.Add((reached, file.From));
            reached = file.To;
        }
        return [.. gaps, (reached, LogStamp.MostPosition)];

        long? LastOf(LogFileKind kind) => _files.Where(file => file.Kind == kind).Max(file => (long?)file.To);
    }
}
