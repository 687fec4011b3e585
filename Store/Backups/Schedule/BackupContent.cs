using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>What goes into one backup of an image, whether a silo or a command takes it.</summary>
/// <param name="Rows">Can be read once.</param>
internal sealed record BackupContent(BackupHead Head, IAsyncEnumerable<BackupRow> Rows)
{
    /// <summary>All rows of an image.</summary>
    public static async Task<BackupContent> OfAsync(KvClient client, ClusterImage image, CancellationToken token)
    {
        RestoreRecord? restore = (await BackupRecords.Restore.ReadAsync(client, token)).Record;
        if (restore is { Follows: true }) throw new BackupException("Refused", "this cluster is a standby; back up the one that it follows");
        if (restore is { HasEnded: false }) throw Unfinished($"id={restore.Backup:N}");
        var head = new BackupHead(Guid.NewGuid(), image.Moment, image.HighestVersion, Since: null, SincePath: null)
        {
            Image = image.Id,
            Store = (await BackupRecords.Schedule.ReadAsync(client, token)).Record?.Store,
            RestoredFrom = restore?.Backup,
        };
        return new BackupContent(head, Filter(image.ReadAsync(token)));
    }

    /// <summary>The size of the keys and values that will be written; null if it is unknown, as for changes.</summary>
    public async Task<long?> FindBytesAsync(ClusterImage image, CancellationToken token) =>
        Head.Since is null ? (await image.FindChangesAsync(earlier: 0, token)).KeyValueBytes : null;

    /// <param name="marker">The value of <see cref="ClusterRestore.MarkerKey"/>, as text.</param>
    public static BackupException Unfinished(string marker) => new("RestoreUnfinished",
        $"the cluster holds only a part of a backup ({marker}); let its restore finish, or run it again");

    /// <summary>Only what the groups know to have changed since an earlier backup.</summary>
    public BackupContent Since(BackupFile earlier, ClusterChanges changes, CancellationToken token) =>
        new(HeadSince(earlier) with { Sections = changes.Sections }, Filter(changes.ReadAsync(token)));

    /// <summary>Only what differs from an earlier backup. This reads all rows of the image and of that chain.</summary>
    public BackupContent ComparedWith(BackupFile earlier, CancellationToken token) => new(HeadSince(earlier),
        BackupRows.Changes(BackupRows.Age(earlier.ReadAsync(token), Head.Moment - earlier.Head.Moment), Rows));

    /// <summary>Leaves out the rows that no backup holds.</summary>
    public static IAsyncEnumerable<BackupRow> Filter(IAsyncEnumerable<BackupRow> rows) => rows.Where(row =>
        row is { Family: ColumnFamily.Default, IsDeletion: false }
            && row.Key.Span.SequenceEqual(ClusterRestore.MarkerKey.Span)
            ? throw Unfinished(System.Text.Encoding.UTF8.GetString(row.Value.Span))
            : ReservedKeyTable.IsBackedUp(row.Family, row.Key.Span)
                && !ReservedKeyTable.IsPlainLoginKey(row.Key.Span, row.Value.Span));

    private BackupHead HeadSince(BackupFile earlier) => Head with
    {
        Since = earlier.Head.Id,
        SincePath = BackupPlace.IsUrl(earlier.Path) ? earlier.Path : Path.GetFullPath(earlier.Path),
    };
}
