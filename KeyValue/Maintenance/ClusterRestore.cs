using System.ComponentModel;
using System.Runtime.CompilerServices;
using System.Text;

namespace Orleans.Raft.KeyValue;

/// <summary>A backup that can be read more than once.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IBackup
{
    /// <summary>Tells this backup from all others, in a form that people can read.</summary>
    string Name { get; }

    /// <inheritdoc cref="ClusterImage.HighestVersion"/>
    long HighestVersion { get; }

    /// <summary>The earlier backup that this one builds on; null if there is none.</summary>
    IBackup? Earlier { get; }

    /// <summary>All rows of the cluster, by key and then by family.</summary>
    IAsyncEnumerable<BackupRow> ReadAsync(CancellationToken cancellationToken);
}

/// <summary>Fills a new cluster from a backup.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ClusterRestore(KvClient client, IBackup backup)
{
    /// <summary>
    /// The old cluster may have given out more versions after the backup, as ETags or fencing tokens. The new one skips
    /// this many, so that it repeats none of them.
    /// </summary>
    private const long SkippedVersions = 1_000_000_000_000;

    /// <summary>The key of a row that exists only while a restore is unfinished. It holds the backup's name.</summary>
    public static ReadOnlyMemory<byte> MarkerKey { get; } = "~orleans/restore"u8.ToArray();

    /// <summary>Whether the restore has begun to change the cluster.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>Checks the whole backup and the cluster, and then writes the rows that the cluster lacks.</summary>
    /// <param name="progress">Hears how many rows are done, and how many there are.</param>
    /// <returns>The number of restored rows.</returns>
    /// <exception cref="AdministrationRefusedException">The cluster has other data.</exception>
    public async Task<long> RunAsync(Action<long, long>? progress = null, CancellationToken cancellationToken = default)
    {
        await client.PrepareMaintenanceAsync("A restore", cancellationToken);
        long total = await CheckBackupAsync(cancellationToken), done = 0;
        byte[] name = Encoding.UTF8.GetBytes(backup.Name);
        ReadOnlyMemory<byte>? marker = await client.GetAsync(MarkerKey, default, cancellationToken);
        if (marker is null) await RequireNoOtherDataAsync(cancellationToken);
        else RequireOwn(marker.Value, name);

        await using var loader = new RowLoader(client, backup.HighestVersion + SkippedVersions, cancellationToken);
        await loader.RaiseVersionsAsync();
        CompareAndSetResult marked =
            await client.CompareAndSetAsync(MarkerKey, marker, name.AsMemory(), default, cancellationToken);
        if (!marked.Applied) RequireOwn(marked.Current ?? default, name);
        HasBegun = true;
        IAsyncEnumerable<BackupRow> rows = backup.ReadAsync(cancellationToken).Where(IsData).Select(row =>
        {
            if (++done % 1024 == 0) progress?.Invoke(done, total);
            return row;
        });
        await loader.LoadAsync(BackupRows.Changes(ReadClusterAsync(cancellationToken), rows));
        await client.DeleteAsync(MarkerKey, default, cancellationToken);
        return total;
    }

    /// <summary>Registrations, locks and elections belong to running processes. A restore neither brings those of the
    /// old cluster nor touches those of the new one.</summary>
    private static bool IsData(BackupRow row)
    {
        ReadOnlySpan<byte> key = row.Key.Span;
        return key[0] != '~' || row.Family != ColumnFamily.Default
            || !(key.StartsWith("~orleans/directory/"u8) || key.StartsWith("~orleans/locks/"u8)
                || key.StartsWith("~orleans/leaders/"u8) || key.SequenceEqual(MarkerKey.Span));
    }

    private static bool IsLasting(BackupRow row) => row.TimeToLiveMilliseconds == 0 && IsData(row);

    private static void RequireOwn(ReadOnlyMemory<byte> marker, byte[] name)
    {
        if (marker.Span.SequenceEqual(name)) return;
        throw new AdministrationRefusedException("The cluster holds an unfinished restore of another backup "
            + $"({Encoding.UTF8.GetString(marker.Span)}); no row was written. Restore that one, or start a new cluster.");
    }

    private async Task<long> CheckBackupAsync(CancellationToken token)
    {
        if (backup.HighestVersion is < 0 or > Operation.MaxVersionFloor - SkippedVersions)
            throw new AdministrationRefusedException("The backup's versions are out of range; nothing was written.");
        long rows = 0;
        await foreach (BackupRow row in backup.ReadAsync(token).Where(IsData))
        {
            client.Limits.Check(row.Key, row.Value);
            rows++;
        }
        return rows;
    }

    /// <summary>The cluster must be empty, or hold an earlier backup of the chain and no later write.</summary>
    private async Task RequireNoOtherDataAsync(CancellationToken token)
    {
        if (!await ReadClusterAsync(token).AnyAsync(token)) return;
        for (IBackup? earlier = backup.Earlier; earlier is not null; earlier = earlier.Earlier)
        {
            // Rows of that backup may have expired since it was restored.
            long highest = earlier.HighestVersion;
            IAsyncEnumerable<BackupRow> stored = ReadClusterAsync(token).Where(r => IsLasting(r) || r.Version > highest);
            if (!await BackupRows.Changes(stored, earlier.ReadAsync(token).Where(IsLasting)).AnyAsync(token)) return;
        }
        throw new AdministrationRefusedException(
            "The cluster has data already; nothing was written. Restore into a new, empty cluster.");
    }

    private async IAsyncEnumerable<BackupRow> ReadClusterAsync([EnumeratorCancellation] CancellationToken token)
    {
        await using ClusterImage image = await ClusterImage.TakeAsync(client, token);
        await foreach (BackupRow row in image.ReadAsync(token))
            if (IsData(row)) yield return row;
    }
}
