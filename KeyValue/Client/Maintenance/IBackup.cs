using System.ComponentModel;

namespace Orleans.Raft.KeyValue;

/// <summary>A backup that can be read more than once.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IBackup
{
    /// <summary>A unique, human-readable name for this backup.</summary>
    string Name { get; }

    /// <inheritdoc cref="ClusterImage.HighestVersion"/>
    long HighestVersion { get; }

    /// <summary>The earlier backup that this one builds on; null if there is none.</summary>
    IBackup? Earlier { get; }

    /// <summary>All rows of the cluster, by key and then by family.</summary>
    IAsyncEnumerable<BackupRow> ReadAsync(CancellationToken cancellationToken);

    /// <summary>The same rows, several at a time, which is faster. A page is never empty, and is valid until the next
    /// one is read.</summary>
    IAsyncEnumerable<ArraySegment<BackupRow>> ReadPagesAsync(CancellationToken cancellationToken) =>
        BackupRows.InPages(ReadAsync(cancellationToken));
}
