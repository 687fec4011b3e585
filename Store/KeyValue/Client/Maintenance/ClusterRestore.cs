using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;

namespace Orleans.Raft.KeyValue;

/// <summary>Fills a new cluster from a backup.</summary>
internal sealed class ClusterRestore(KvClient client, IBackup backup)
{
    private RestoreSplits _splits = new(client);
    private FillPlan? _plan;
    private long? _rows;

    /// <summary>The key of a row that exists only while a restore is unfinished. It holds the backup's name.</summary>
    public static ReadOnlyMemory<byte> MarkerKey { get; } = "~orleans/restore"u8.ToArray();

    /// <summary>Whether the restore has begun to change the cluster.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>
    /// Whether the restore found rows that other clients wrote after it began. Such rows are not overwritten.
    /// </summary>
    public bool MetNewerRows { get; private set; }

    /// <summary>If set, <see cref="FillAsync"/> lets the replicas read the backup, once all nodes can.</summary>
    internal GroupFiller? Filler { get; init; }

    /// <summary><see cref="RunAsync"/> calls this before its first write to a cluster. It may throw.</summary>
    public Func<Task> CheckBegin { get; init; } = () => Task.CompletedTask;

    private string MarkerPrefix => $"{backup.Name} floor=";

    /// <summary>Checks the whole backup and the cluster, and then writes the rows that the cluster lacks.</summary>
    /// <param name="progress">Called with the number of rows processed so far and the total number of rows.</param>
    /// <returns>The number of restored rows.</returns>
    /// <exception cref="AdministrationRefusedException">The cluster has other data.</exception>
    public async Task<long> RunAsync(Action<long, long>? progress = null, CancellationToken cancellationToken = default)
    {
        long total = await CheckBackupAsync(cancellationToken);
        long baseVersion = await client.GetAsync(MarkerKey, default, cancellationToken) is { } marker
            ? BaseVersionOf(marker)
            : await BeginAsync(cancellationToken);
        HasBegun = true;
        // The cluster serves already, so locks must wait from now on.
        await RestoreEnd.Record(new StoreTransaction(client)).CommitAsync(cancellationToken);
        await LoadAsync(baseVersion, OperationKind.Load, progress, cancellationToken);
        await client.DeleteAsync(MarkerKey, default, cancellationToken);
        return total;
    }

    /// <summary>Checks the whole backup for <see cref="FillAsync"/>, and chooses its base version.</summary>
    public async Task<long> PrepareAsync(CancellationToken cancellationToken)
    {
        await client.ReloadRoutesAsync(cancellationToken);
        await CheckBackupAsync(cancellationToken);
        return Math.Max(VersionOfNow(), backup.HighestVersion);
    }

    /// <summary>
    /// Restores into a cluster that nobody else uses yet. Several callers may do that at once, with the same base
    /// version. Once one has returned, the others change nothing any more.
    /// </summary>
    /// <inheritdoc cref="RunAsync"/>
    public async Task<long> FillAsync(
        long baseVersion, Action<long, long>? progress, CancellationToken cancellationToken)
    {
        long total = _rows ?? await CheckBackupAsync(cancellationToken);
        await RaiseVersionsAsync(baseVersion, cancellationToken);
        if (Filler is not null)
        {
            HasBegun = true;
            while (!await Filler.TryRunAsync(
                _plan!, backup.Name, baseVersion, done => progress?.Invoke(done, total), cancellationToken))
                await CheckBackupAsync(cancellationToken);
        }
        else
        {
            await LoadAsync(baseVersion, OperationKind.LoadUnlessEnded, progress, cancellationToken);
        }
        await RaiseVersionsAsync(baseVersion + Operation.RestoreVersions, cancellationToken);
        return total;
    }

    private async Task LoadAsync(
        long baseVersion, OperationKind kind, Action<long, long>? progress, CancellationToken cancellationToken)
    {
        (long total, long done) = (_rows!.Value, 0);
        HasBegun = true;
        // Take an image of the existing rows, to compare with the backup; an empty cluster needs none. Do this before
        // starting the splits, because an image cannot be taken while groups are splitting.
        await using ClusterImage? present = (await InspectAsync(cancellationToken)).HasData
            ? await ClusterImage.TakeAsync(client, cancellationToken)
            : null;
        IAsyncEnumerable<ArraySegment<BackupRow>> pages = ReadDataAsync(backup, cancellationToken).Select(page =>
        {
            if (page.Count > 0) progress?.Invoke(done += page.Count, total);
            return page;
        });
        if (present is not null)
            pages = BackupRows.InPages(BackupRows.Changes(
                present.ReadAsync(cancellationToken).Where(IsData), pages.SelectMany(page => page)));
        await using var loader = new RowLoader(client, baseVersion, cancellationToken) { Kind = kind };
        await Tasks.AwaitAllAsync([_splits.RunAsync(cancellationToken), loader.LoadAsync(pages)]);
        MetNewerRows = loader.MetNewerRows;
    }

    private async Task RaiseVersionsAsync(long version, CancellationToken token)
    {
        await using var loader = new RowLoader(client, version, token);
        await loader.RaiseVersionsAsync();
    }

    /// <summary>
    /// The old cluster may have issued versions, used as ETags and fencing tokens, after the backup was taken. A group
    /// uses less than one version per microsecond, so the current Unix time in microseconds exceeds them all.
    /// </summary>
    private long VersionOfNow() =>
        (client.Time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    private bool IsData(BackupRow row) => IsData(backup, row);

    /// <summary>A restore copies no other rows from the backup, and changes no others in the new cluster.</summary>
    private static bool IsData(IBackup backup, BackupRow row)
    {
        ReadOnlySpan<byte> key = row.Key.Span;
        return key[0] != '~' || row.Family != ColumnFamily.Default
            || (backup.Restores(key) && !key.SequenceEqual(MarkerKey.Span));
    }

    /// <summary>
    /// Reads the rows that a restore copies; a page may be empty. The keys of the others all start with '~' and pages are
    /// sorted, so a page whose last key sorts before '~' needs no filtering.
    /// </summary>
    internal static IAsyncEnumerable<ArraySegment<BackupRow>> ReadDataAsync(IBackup backup, CancellationToken token) =>
        backup.ReadPagesAsync(token).Select(page => page[^1].Key.Span[0] < '~'
            ? page
            : new ArraySegment<BackupRow>([.. page.Where(row => IsData(backup, row))]));

    private async Task<long> CheckBackupAsync(CancellationToken token)
    {
        if (backup.HighestVersion is < 0 or > Operation.MaxBaseVersion)
            throw new AdministrationRefusedException("The backup's versions are out of range; nothing was written.");
        StoreLimits limits = (await client.GetLimitsAsync(token))!;
        long rows = 0;
        // Splits for a load through the log, and a plan for fills. The feature level decides later which is used.
        _splits = new RestoreSplits(client);
        _plan = Filler is null ? null : new FillPlan(client.Ranges!, Filler.PartBytes);
        await foreach (ArraySegment<BackupRow> page in ReadDataAsync(backup, token))
        {
            CheckPage(page, limits);
            rows += page.Count;
        }
        _rows = rows;
        return rows;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A new silo runs this for every row, before tiered JIT would optimise it.
    private void CheckPage(ReadOnlySpan<BackupRow> page, StoreLimits limits)
    {
        foreach (ref readonly BackupRow row in page)
        {
            limits.Check(row.Key, row.Value);
            _splits.Add(row);
            _plan?.Add(row);
        }
    }

    /// <summary>Raises every group's version counter to a common base version, and writes the restore marker.</summary>
    /// <returns>The base version: all later writes get a higher version.</returns>
    private async Task<long> BeginAsync(CancellationToken token)
    {
        long baseVersion =
            Math.Max(Math.Max(VersionOfNow(), backup.HighestVersion), await RequireNoOtherDataAsync(token));
        await CheckBegin();
        await RaiseVersionsAsync(baseVersion, token);
        // Check again: a row written between the first check and the raising of versions is below the base version, so
        // the restore would overwrite it.
        await RequireNoOtherDataAsync(token);
        byte[] marker = Encoding.UTF8.GetBytes(MarkerPrefix + baseVersion.ToString(CultureInfo.InvariantCulture));
        CompareAndSetResult marked =
            await client.CompareAndSetAsync(MarkerKey, default(ReadOnlyMemory<byte>?), marker, default, token);
        return marked.Current is { } other ? BaseVersionOf(other) : baseVersion;
    }

    private long BaseVersionOf(ReadOnlyMemory<byte> marker)
    {
        string text = Encoding.UTF8.GetString(marker.Span);
        return text.StartsWith(MarkerPrefix, StringComparison.Ordinal)
            && long.TryParse(text.AsSpan(MarkerPrefix.Length), CultureInfo.InvariantCulture, out long baseVersion)
            ? baseVersion
            : throw new AdministrationRefusedException("The cluster holds an unfinished restore of another backup "
                + $"({text}); no row was written. Restore that one, or start a new cluster.");
    }

    /// <summary>
    /// Throws unless the cluster is empty, or holds exactly the rows of an earlier backup that this backup builds on.
    /// </summary>
    /// <returns>The cluster's highest version.</returns>
    private async Task<long> RequireNoOtherDataAsync(CancellationToken token)
    {
        (bool hasData, long highest) = await InspectAsync(token);
        if (!hasData) return highest;
        for (IBackup? earlier = backup.Earlier; earlier is not null; earlier = earlier.Earlier)
            if (await ClusterHoldsAsync(earlier, token)) return highest;
        throw new AdministrationRefusedException(await ClusterHoldsAsync(backup, token)
            ? "The cluster has all rows of this backup already; nothing was written."
            : "The cluster has data already; nothing was written. Restore into a new, empty cluster.");
    }

    private async Task<(bool HasData, long HighestVersion)> InspectAsync(CancellationToken token)
    {
        await using ClusterImage image = await ClusterImage.TakeAsync(client, token);
        return (await image.ReadAsync(token).AnyAsync(IsData, token), image.HighestVersion);
    }

    /// <summary>
    /// Whether the cluster's data equals the given backup. The backup's rows with a time to live are ignored, because
    /// they may have expired since they were restored.
    /// </summary>
    private async Task<bool> ClusterHoldsAsync(IBackup restored, CancellationToken token)
    {
        await using ClusterImage image = await ClusterImage.TakeAsync(client, token);
        return !await BackupRows.Changes(image.ReadAsync(token).Where(Counts), restored.ReadAsync(token).Where(Counts))
            .AnyAsync(token);

        bool Counts(BackupRow row) =>
            IsData(row) && (row.TimeToLiveMilliseconds == 0 || row.Version > restored.HighestVersion);
    }
}
