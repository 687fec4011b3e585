namespace Orleans.Raft.KeyValue;

/// <summary>A backup that can be read more than once.</summary>
internal interface IBackup
{
    /// <summary>A unique, human-readable name for this backup.</summary>
    string Name { get; }

    /// <inheritdoc cref="ClusterImage.HighestVersion"/>
    long HighestVersion { get; }

    /// <summary>The earlier backup that this one builds on; null if there is none.</summary>
    IBackup? Earlier { get; }

    /// <summary>All rows of the cluster, by key and then by family.</summary>
    IAsyncEnumerable<BackupRow> ReadAsync(CancellationToken cancellationToken);

    /// <summary>The same rows, several at a time, which is faster. A page is never empty. Its array may be reused for
    /// the next page, but its keys and values stay valid.</summary>
    IAsyncEnumerable<ArraySegment<BackupRow>> ReadPagesAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Whether a restore copies the row with this key, which begins with <c>~</c> and lies in the default column family.
    /// If not, the restore also leaves such a row of the new cluster alone.
    /// </summary>
    bool Restores(ReadOnlySpan<byte> key);
}
