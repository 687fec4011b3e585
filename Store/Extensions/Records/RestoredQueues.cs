using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Prepares a running cluster for the rows of a <see cref="StoreQueue"/> from a backup or an export. A new row's
/// sequence number is its group's next version, so in a younger store new rows would come before the restored ones,
/// where no reader looks.
/// </summary>
internal static class RestoredQueues
{
    /// <summary>A group that takes 100,000 writes a second needs five years to get here. Hashes lie above.</summary>
    private const long MaxImportedSequence = 1L << 44;

    /// <summary>An export has no versions, so the form of its key must tell whether a row may be in a queue.</summary>
    /// <returns>The row without its value, and with the version that it had in a queue; null for another row.</returns>
    public static BackupRow? FromExport(ColumnFamily family, ReadOnlyMemory<byte> key) =>
        SequenceOf(family, key.Span) is > 0 and <= MaxImportedSequence and var sequence
        && !ReservedKeys.Contains(key.Span)
            ? new BackupRow(family, key, Value: default, Version: sequence, TimeToLiveMilliseconds: 0)
            : null;

    /// <summary>Whether a number cannot be a decimal one with leading zeros, as ordinary keys often have.</summary>
    public static bool HasLetter(BackupRow row) =>
        row.Key.Span[^QueueKeys.Digits..].ContainsAnyExceptInRange((byte)'0', (byte)'9');

    /// <summary>A queue's row never has a version below its sequence number.</summary>
    private static bool MayBeInQueue(BackupRow row) => SequenceOf(row) is > 0 and var sequence && sequence <= row.Version;

    /// <summary>Raises the versions of the groups that would number new rows below these rows.</summary>
    /// <remarks>Any row counts, because it may hold the position of a reader whose queue is empty. Raising needs an
    /// administrator, so only a queue's own rows insist on it.</remarks>
    public static async Task PrepareAsync(
        KvClient client, long highestVersion, IAsyncEnumerable<BackupRow> rows, CancellationToken token)
    {
        Dictionary<GroupDescriptor, long> known = [];
        bool mayRaise = true;
        await foreach (BackupRow row in rows.WithCancellation(token))
        {
            bool isQueued = MayBeInQueue(row);
            if (!isQueued && !mayRaise) continue;
            (byte[] end, long needed) = isQueued
                ? (QueueKeys.Last(row.Key.Span[..^QueueKeys.Digits]), SequenceOf(row))
                : (row.Key.ToArray(), row.Version);
            GroupDescriptor owner = client.Ranges!.Find(end);
            if (known.TryGetValue(owner, out long least) && least >= needed) continue;
            long version = await client.ReadLastVersionAsync(end, token);
            try
            {
                if (version < needed)
                {
                    long raised = Math.Max(highestVersion, row.Version);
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
            if (client.Ranges.Find(end) == owner) known[owner] = version;
        }
    }

    private static long SequenceOf(BackupRow row) => SequenceOf(row.Family, row.Key.Span);

    private static long SequenceOf(ColumnFamily family, ReadOnlySpan<byte> key) =>
        family == ColumnFamily.Default && key.Length >= QueueKeys.Digits
            ? QueueKeys.SequenceOf(key, key.Length - QueueKeys.Digits)
            : 0;
}
