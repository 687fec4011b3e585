using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Prepares a running cluster for the rows of a <see cref="StoreQueue"/> from a backup. A new row's sequence number is
/// its group's next version, so in a younger store new rows would come before the restored ones, where no reader looks.
/// </summary>
internal static class RestoredQueues
{
    /// <summary>A queue's row never has a version below its sequence number.</summary>
    private static bool MayBeInQueue(BackupRow row) => SequenceOf(row) is > 0 and var sequence && sequence <= row.Version;

    /// <summary>Raises the versions of the groups that would number new rows below these rows.</summary>
    /// <remarks>Any row counts, because it may hold the position of a reader whose queue is empty. Raising needs an
    /// administrator, so only a queue's own rows insist on it.</remarks>
    public static async Task PrepareAsync(
        KvClient client, IBackup backup, IAsyncEnumerable<BackupRow> rows, CancellationToken token)
    {
        (GroupDescriptor Group, long Version)? known = null;
        bool mayRaise = true;
        await foreach (BackupRow row in rows.WithCancellation(token))
        {
            bool isQueued = MayBeInQueue(row);
            if (!isQueued && !mayRaise) continue;
            (byte[] end, long needed) = isQueued
                ? (QueueKeys.Last(row.Key.Span[..^QueueKeys.Digits]), SequenceOf(row))
                : (row.Key.ToArray(), row.Version);
            if (known is var (group, least) && group.Contains(end) && least >= needed) continue;
            GroupDescriptor owner = client.Ranges!.Find(end);
            long version = await client.ReadLastVersionAsync(end, token);
            try
            {
                if (version < needed)
                {
                    long raised = Math.Max(backup.HighestVersion, row.Version);
                    await using var loader = new RowLoader(client, raised, token);
                    await loader.RaiseVersionsAsync(KeyRange.Of(end));
                    version = raised;
                }
            }
            catch (AccessDeniedException) when (!isQueued)
            {
                mayRaise = false;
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
