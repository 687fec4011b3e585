using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Prepares a running cluster for the rows of a <see cref="StoreQueue"/> from a backup. A new row's sequence number is
/// its group's next version, so in a younger store new rows would come before the restored ones, where no reader looks.
/// </summary>
internal static class RestoredQueues
{
    /// <summary>A queue's row never has a version below its sequence number.</summary>
    public static bool MayBeInQueue(BackupRow row) => SequenceOf(row) is > 0 and var sequence && sequence <= row.Version;

    /// <summary>Raises the versions of the groups that would number new rows below these rows.</summary>
    /// <remarks>It leaves other groups alone, because raising needs an administrator and restarts watches that lag.
    /// </remarks>
    public static async Task PrepareAsync(
        KvClient client, IBackup backup, IAsyncEnumerable<BackupRow> rows, CancellationToken token)
    {
        (GroupDescriptor Group, long Version)? known = null;
        await foreach (BackupRow row in rows.Where(MayBeInQueue).WithCancellation(token))
        {
            byte[] end = QueueKeys.Last(row.Key.Span[..^QueueKeys.Digits]);
            if (known is var (group, least) && group.Contains(end) && least >= SequenceOf(row)) continue;
            GroupDescriptor owner = client.Ranges!.Find(end);
            long version = await client.ReadLastVersionAsync(end, token);
            if (version < SequenceOf(row))
            {
                version = Math.Max(backup.HighestVersion, row.Version);
                await using var loader = new RowLoader(client, version, token);
                await loader.RaiseVersionsAsync(new KeyRange(end, (byte[])[.. end, 0]));
            }
            // If the group has changed meanwhile, the version may hold for only a part of its former range.
            known = client.Ranges.Find(end) == owner ? (owner, version) : null;
        }
    }

    private static long SequenceOf(BackupRow row) =>
        row.Family == ColumnFamily.Default && row.Key.Length >= QueueKeys.Digits
        ? QueueKeys.SequenceOf(row.Key.Span, row.Key.Length - QueueKeys.Digits)
        : 0;
}
