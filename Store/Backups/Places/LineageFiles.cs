using System.Globalization;
using System.Text.RegularExpressions;

namespace Orleans.Raft.Backups;

/// <summary>
/// Keeps a store's <see cref="LineageRecord"/> as <c>STORE/lineage/VERSION.json</c>. A version is created only if it is
/// absent, so of two changes one fails and is repeated. Calls must not overlap.
/// </summary>
/// <param name="folder">The store's folder, with its slash; empty if that is the place itself.</param>
internal sealed partial class LineageFiles(IBackupPlace place, string folder)
{
    private const int MostBytes = 1 << 20;

    /// <summary>A write is repeated, because its failure can refuse a start.</summary>
    private const int ConditionalAttempts = 3;

    /// <summary>A folder that was mounted again may have fewer versions, which only a listing shows.</summary>
    private const int PollsPerListing = 30;

    private int _polls;

    public LineageFiles(IBackupPlace place, Guid store) : this(place, StoredBackup.FolderOf(store))
    {
    }

    public string Folder => folder;

    /// <summary>As it was last read or written.</summary>
    public LineageRecord Record { get; private set; } = new([]);

    /// <summary>The files in <c>STORE/lineage</c> at the last read.</summary>
    public IReadOnlyList<PlacedFile> Listed { get; private set; } = [];

    /// <summary>0 while there is no record.</summary>
    public int Version { get; private set; }

    /// <summary>0 for a file with another name.</summary>
    public static int VersionOf(PlacedFile file) => Name().Match(file.Name) is { Success: true } name
        ? int.Parse(name.Groups[1].ValueSpan, CultureInfo.InvariantCulture)
        : 0;

    /// <summary>Writes a small file, and returns false if it exists.</summary>
    public static async Task<bool> TryCreateAsync(IBackupPlace place, string name, byte[] bytes, CancellationToken token)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await place.TryCreateAsync(name, write => write(bytes).AsTask(), token);
            }
            catch (IOException failure)
            {
                if (await place.FindAsync(name, token) is not null) return false;
                if (failure.GetBaseException() is NotSupportedException) break;
                if (attempt == ConditionalAttempts) throw;
            }
        }
        // A destination of scheduled backups need not support conditional writes.
        await place.WriteAsync(name, write => write(bytes).AsTask(), token);
        return true;
    }

    /// <exception cref="BackupException">The record is damaged.</exception>
    public async Task<LineageRecord> ReadAsync(CancellationToken token)
    {
        Listed = await place.ListAsync($"{folder}lineage/", isDeep: false, token);
        PlacedFile? last = Listed.Where(file => VersionOf(file) > 0).MaxBy(VersionOf);
        byte[] bytes = new byte[Math.Min(last?.Length ?? 0, MostBytes)];
        if (last is not null) await last.In(place).ReadAsync(0, bytes, token);
        Record = last is null ? new([]) : LineageRecord.Decode(bytes)
            ?? throw new BackupException("BadBackup", $"'{place.Describe(last.Name)}' is damaged; remove that file");
        (Version, _polls) = (last is null ? 0 : VersionOf(last), PollsPerListing);
        return Record;
    }

    /// <summary>Like <see cref="ReadAsync"/>, but mostly with one cheap request.</summary>
    public async Task<LineageRecord> PollAsync(CancellationToken token) =>
        --_polls > 0 && await place.FindAsync(NameOf(Version + 1), token) is null ? Record : await ReadAsync(token);

    /// <param name="change">Must leave its own result as it is, because a write that seems refused may be stored.</param>
    public async Task<LineageRecord> ChangeAsync(Func<LineageRecord, LineageRecord> change, CancellationToken token)
    {
        while (true)
        {
            LineageRecord changed = change(await ReadAsync(token));
            if (changed.Encode().AsSpan().SequenceEqual(Record.Encode())) return Record;
            if (!await TryCreateAsync(place, NameOf(Version + 1), changed.Encode(), token)) continue;
            Version++;
            return Record = changed;
        }
    }

    /// <param name="known">An earlier end, which saves listing the whole log; null if none is known.</param>
    public async Task<FolderEnd> FindEndAsync(FolderEnd? known, CancellationToken token)
    {
        var log = new SegmentLog(place, folder, () => null);
        await (known is { Log: >= 0 } ? log.ListFromAsync(known.Log, token) : log.ListRecentAsync(token));
        return new(log.Index.Tip, new BackupCatalog(await place.ListAsync(folder, isDeep: false, token)).NextPosition);
    }

    private string NameOf(int version) => $"{folder}lineage/{version:D9}.json";

    [GeneratedRegex(@"\A(?:[^/]+/)?lineage/([0-9]{9})\.json\z")]
    private static partial Regex Name();
}
