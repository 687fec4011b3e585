using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// Looks for proof that a store has served, and so is neither half restored nor a standby. That never changes again, so a
/// replica that is behind can prove it too, and no majority is needed.
/// </summary>
/// <param name="listReplicas">This silo's replicas of data groups.</param>
/// <param name="readRecord">A stale read.</param>
/// <param name="locks">The locks that a restore or a standby takes before it has loaded anything.</param>
internal sealed class ServedProof(
    Func<IEnumerable<ServedProof.LocalReplica>> listReplicas, Func<Task<RestoreRecord?>> readRecord, KeyRange locks,
    FaultPoints faults = default)
{
    private static readonly TimeSpan LongestRead = TimeSpan.FromSeconds(30);
    private static readonly KeyRange Records = KeyRange.Prefix(StoreRecords.Prefix.ToArray());

    /// <summary>Whether a replica has rows that only an application can have written.</summary>
    public bool IsInRows => listReplicas().Any(replica => replica.HasRows && !replica.Overlaps(Records) && !replica.Overlaps(locks)
        && (replica.LastVersion < RestoredVersions.Lowest || faults.Has(FaultPoint.RestoredRowsCountAsServed)));

    /// <summary>Looks for a restore's record that has ended, or is missing beside other rows. It is the first row that a restore writes.</summary>
    /// <returns>The end version; null without proof.</returns>
    public async Task<long?> FindInRecordAsync()
    {
        // The replica with the rows must answer itself, because any other may be further behind.
        if (listReplicas().FirstOrDefault(replica => replica.HasRows && replica.Range.Contains(BackupRecords.Restore.Key)) is { } holder
            && await holder.LacksRecord()) return 0;
        try
        {
            return await readRecord() is { HasEnded: true } ended ? ended.EndVersion : null;
        }
        catch (Exception failure) when (failure is KeyValueException or BackupException)
        {
            // That proves nothing. The silo's own check of the record meets the same failure, and reports it.
            return null;
        }
    }

    public static LocalReplica Describe(ILocalReplica replica)
    {
        (GroupDescriptor range, long bytes, long lastVersion) = replica.DescribeRows();
        return new LocalReplica(range, HasRows: bytes > 0, lastVersion, () => LacksRecordAsync(replica));
    }

    private static async Task<bool> LacksRecordAsync(ILocalReplica replica)
    {
        var read = new ReadBatchWriter();
        read.AddGet(ColumnFamily.Default, BackupRecords.Restore.Key);
        GroupReply reply = await Attempt.WithinAsync(
            replica.ExecuteAsync(new GroupRequest(RequestKind.StaleRead, read.ToArray())), LongestRead, replica.Time);
        if (reply.Status != GroupReplyStatus.Answered) return false;
        var answers = new AnswerBatchReader(reply.Answers.Span);
        return answers.MoveNext() && answers.Status == AnswerStatus.NotFound;
    }

    /// <summary>A replica's state at one moment, and a way to ask it later.</summary>
    internal sealed record LocalReplica(GroupDescriptor Range, bool HasRows, long LastVersion, Func<Task<bool>> LacksRecord)
    {
        public bool Overlaps(KeyRange other) => Range.Overlaps(other.Start.Span, other.End.Span);
    }
}
