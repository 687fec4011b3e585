using System.Runtime.CompilerServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>One backup file. With the earlier ones of its chain, it gives all rows of its moment.</summary>
internal sealed class BackupFile : IBackup
{
    private readonly IBackupBytes _bytes;
    private Action<long, long>? _progress;

    private BackupFile(IBackupBytes bytes, BackupHead head) => (_bytes, Head) = (bytes, head);

    public string Path => _bytes.Name;

    public BackupHead Head { get; }

    public string Name => $"id={Head.Id:N} taken={Head.Moment.UtcDateTime:s}Z";

    public long HighestVersion => Head.HighestVersion;

    /// <summary>The file that <see cref="BackupHead.Since"/> names, once it is found.</summary>
    public BackupFile? Earlier { get; set; }

    IBackup? IBackup.Earlier => Earlier;

    /// <summary>The id in a <see cref="Name"/>.</summary>
    /// <exception cref="FormatException">That is no such name.</exception>
    public static Guid IdIn(string name) => Guid.ParseExact(name.Split(' ')[0].Split('=')[^1], "N");

    /// <exception cref="BackupException">The file does not begin like a backup, or the key does not fit.</exception>
    public static async Task<BackupFile> OpenAsync(IBackupBytes stored, BackupKey? key, CancellationToken token)
    {
        IBackupBytes bytes = await DecryptedBytes.OpenAsync(stored, key, token);
        using var reader = new BackupReader(ReadAhead.None(bytes, token), token);
        return new BackupFile(bytes, await reader.ReadHeadAsync());
    }

    /// <summary>Shows with a request for a few bytes that a file begins like a backup, and that the key fits.</summary>
    public static async Task ProbeAsync(IBackupBytes stored, BackupKey? key, CancellationToken token)
    {
        byte[] start = new byte[Math.Min(stored.Length, Encryption.HeaderBytes)];
        await stored.ReadAsync(0, start, token);
        if (!start.AsSpan().StartsWith(BackupFormat.Magic) && !start.AsSpan().StartsWith(Encryption.Magic))
            throw new BackupException("BadBackup", $"'{stored.Name}' is not a backup");
        await DecryptedBytes.OpenAsync(new CachedBytes(stored, start), key, token);
    }

    /// <summary>Shows with requests for a few bytes that a file lacks its end. An encrypted file does not show that.</summary>
    public static async Task<bool> IsCutShortAsync(IBackupBytes stored, CancellationToken token)
    {
        byte[] bytes = new byte[BackupFormat.EndBlock.Length];
        long end = stored.Length - BackupFormat.ChecksumBytes - bytes.Length;
        if (end < 0) return true;
        await stored.ReadAsync(end, bytes, token);
        if (BackupFormat.EndBlock.SequenceEqual(bytes)) return false;
        await stored.ReadAsync(0, bytes, token);
        return !bytes.AsSpan().StartsWith(Encryption.Magic);
    }

    /// <summary>Reports how far reading has come, as the position in the chain's largest file, and its length. Null ends that.</summary>
    public void ReportTo(Action<long, long>? progress)
    {
        BackupFile largest = this;
        for (BackupFile? file = Earlier; file is not null; file = file.Earlier)
            if (file._bytes.Length > largest._bytes.Length) largest = file;
        largest._progress = progress;
    }

    /// <summary>Reads and checks this file alone, and counts what it holds.</summary>
    public async Task<(long Rows, long Deletions)> VerifyAsync(CancellationToken token)
    {
        (long all, long deletions) = (0, 0);
        await foreach (ArraySegment<BackupRow> page in ReadOwnPagesAsync(null, token))
            (all, deletions) = (all + page.Count, deletions + page.Count(row => row.IsDeletion));
        return (all - deletions, deletions);
    }

    public IAsyncEnumerable<ArraySegment<BackupRow>> ReadPagesAsync(CancellationToken cancellationToken)
    {
        if (Head.Since is null) return ReadOwnPagesAsync(null, cancellationToken);
        List<BackupFile> chain = [];
        for (BackupFile? file = this; file is not null; file = file.Head.Since is null ? null : file.Earlier!) chain.Insert(0, file);
        return BackupChain.MergeAsync(ReadTogether(chain, cancellationToken));
    }

    /// <summary>Like <see cref="ReadAlone"/> for files that are merged. Each result can be read once.</summary>
    public static BackupLink[] ReadTogether(List<BackupFile> files, CancellationToken token) =>
        [.. files.Zip(ReadAhead.Start([.. files.Select(file => file._bytes)], token),
            (file, started) => new BackupLink(file.ReadOwnPagesAsync(started, token), file.FindSections()))];

    public IAsyncEnumerable<BackupRow> ReadAsync(CancellationToken cancellationToken) =>
        ReadPagesAsync(cancellationToken).SelectMany(page => page);

    /// <summary>The rows and deletions of this file, without those of the earlier ones.</summary>
    public BackupLink ReadAlone(CancellationToken token) => new(ReadOwnPagesAsync(null, token), FindSections());

    public bool Restores(ReadOnlySpan<byte> key) => ReservedKeyTable.IsRestored(key);

    private IReadOnlyList<BackupSection> FindSections() => Head.Sections ?? [new BackupSection(default,
        Head.Since is null ? null : Math.Max(0, (long)(Head.Moment - Earlier!.Head.Moment).TotalMilliseconds))];

    private async IAsyncEnumerable<ArraySegment<BackupRow>> ReadOwnPagesAsync(
        ReadAhead? started, [EnumeratorCancellation] CancellationToken token)
    {
        using var reader = new BackupReader(started ?? ReadAhead.Start([_bytes], token)[0], token);
        if ((await reader.ReadHeadAsync()).Id != Head.Id) throw new IOException($"'{Path}' changed while it was open");
        while (await reader.ReadPageAsync(Head) is { Count: > 0 } page)
        {
            _progress?.Invoke(reader.Position, _bytes.Length);
            yield return page;
        }
    }
}
