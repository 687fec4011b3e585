using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <content>Range deletes and counts: group by group, in key order.</content>
public sealed partial class KvClient
{
    /// <summary>Enough to find the leader among three replicas.</summary>
    private const int MostRefusalsToCount = 3;

    private async Task<long> CountCoreAsync(KeyRange range, ReadOptions options, CancellationToken cancellationToken)
    {
        range = await PrepareRangeAsync("Counting", range, options.Family, cancellationToken);
        var position = new ScanPosition(range.Start.ToArray(), range.End.ToArray(), reverse: false);
        var scan = new ScanOptions(options.Family, options.Consistency);
        long count = 0;
        while (!position.IsDone)
        {
            (GroupDescriptor group, OperationAnswer answer) =
                await ReadPageAsync(position, scan, ReadBatchWriter.CountOnly, NextDeadline(), cancellationToken);
            count += answer.Version.Version;
            position.Advance(group, answer, Limits.MaxKeyBytes);
        }
        return count;
    }

    private async Task<long> DeleteRangeCoreAsync(
        KeyRange range, ColumnFamily family, CancellationToken cancellationToken)
    {
        range = await PrepareRangeAsync("A range delete", range, family, cancellationToken);
        long count = 0;
        try
        {
            foreach (KeyRange part in ReservedKeys.Spare(range))
            {
                var position = new ScanPosition(part.Start.ToArray(), part.End.ToArray(), reverse: false);
                while (!position.IsDone) count += await DeleteNextAsync(position, family, cancellationToken);
            }
            return count;
        }
        // The other exceptions promise that nothing was changed.
        catch (KeyValueException failure) when (count > 0)
        {
            throw new OutcomeUnknownException($"The range delete stopped after it had removed {count} keys. Repeat it "
                + $"to remove the rest. Its last step failed: {failure.Message}", failure);
        }
    }

    /// <summary>
    /// Deletes the first group's part of what is left, and advances the position. If a key in that part is locked, it
    /// deletes only the keys before it, or that key alone, so that a stream of transactions cannot hold it up for ever.
    /// </summary>
    private async Task<long> DeleteNextAsync(ScanPosition position, ColumnFamily family, CancellationToken token)
    {
        TimeSpan deadline = NextDeadline();
        byte[]? stop = null;
        for (int lockWaits = 0; ;)
        {
            GroupDescriptor group = position.NextGroup(Routes!.Ranges);
            (byte[] from, byte[] to) = position.Within(group);
            if (stop is not null && new KeyRange(from, to).Contains(stop)) to = stop;
            // The session repeats a part's first answer, so a part is only sent anew if it was certainly refused.
            byte[] delete = Operation.DeleteRange(family, new KeyRange(from, to), Options.MostListedRows);
            // The group's totals describe its whole range.
            bool isWhole = from.AsSpan().SequenceEqual(group.Start) && to.AsSpan().SequenceEqual(group.End);
            if (!isWhole && !IsOneKey(from, to))
            {
                (byte[]? locked, deadline) = await CountAheadAsync(group.Group, delete, deadline, token);
                if (locked is not null && new KeyRange(from, to).Contains(locked) && Now < deadline)
                {
                    stop = locked.AsSpan().SequenceEqual(from) ? KeyRange.NextKey(from) : locked;
                    if (stop.Length <= Limits.MaxKeyBytes + 1) continue;
                    stop = null;
                }
            }
            OperationAnswer answer =
                await Send(group.Group, RequestKind.Write, delete, deadline, expected: null, canMove: false, token);
            if (answer.Status == AnswerStatus.Counted)
            {
                position.AdvanceTo(to);
                return answer.Version.Version;
            }
            bool isLocked = answer.Status == AnswerStatus.Mismatch;
            if (!isLocked) Require(answer, AnswerStatus.WrongRange);
            if (!isLocked && position.NextGroup(Routes!.Ranges).Group == group.Group) await RefreshRoutesAsync(deadline);
            if (isLocked && answer.Content.AsSpan().SequenceCompareTo(from) > 0) stop = answer.Content;
            else if (isLocked)
            {
                // A locked range can begin with a bound that is too long for a key.
                if (answer.Content.AsSpan().SequenceEqual(from) && from.Length <= Limits.MaxKeyBytes) stop = KeyRange.NextKey(from);
                await WaitForLockAsync(lockWaits++, deadline);
            }
            if (Now >= deadline)
                throw new UnavailableException("No replica could delete the range before the deadline "
                    + $"({(isLocked ? KeysLocked : RangeMoved)}). Try again.");
        }
    }

    private static bool IsOneKey(byte[] from, byte[] to) => to is [.., 0] && to.AsSpan(..^1).SequenceEqual(from);

    /// <summary>
    /// Lets the leader count the rows of a delete. This bypasses the write lane, so that the client's other writes
    /// continue. Any failure ends it, because the delete works without it.
    /// </summary>
    /// <returns>The first locked key, if the leader names one, and the delete's deadline, which a long count renews.
    /// </returns>
    private async Task<(byte[]? Locked, TimeSpan Deadline)> CountAheadAsync(
        GroupId group, byte[] delete, TimeSpan deadline, CancellationToken token)
    {
        TimeSpan countDeadline = deadline;
        for (int refusals = 0; refusals < MostRefusalsToCount && Now < countDeadline && !_disposed;)
        {
            token.ThrowIfCancellationRequested();
            GroupReply reply = await Attempt.WithinAsync(
                Connection.ExecuteAsync(group, CountAheadRequest.Encode(delete)), countDeadline - Now, _time);
            if (reply.Status == GroupReplyStatus.NotLeader) refusals++;
            else if (reply.Answers.Span is [(byte)CountAheadStatus.Counting]) deadline = NextDeadline();
            else if (reply.Answers.Span is [(byte)CountAheadStatus.Locked, _, ..])
                return (reply.Answers[1..].ToArray(), deadline);
            else break;
        }
        return (null, deadline);
    }

    /// <summary>Checks a range and the cluster's feature level, and returns a copy of the range.</summary>
    private async Task<KeyRange> PrepareRangeAsync(
        string what, KeyRange range, ColumnFamily family, CancellationToken token)
    {
        range = new KeyRange(Copy(range.Start), Copy(range.End));
        TimeSpan deadline = NextDeadline();
        StoreRoutes routes = Routes ?? await LoadRoutesAsync(deadline, token);
        ArgumentChecks.CheckBound(range.Start, routes.Limits);
        ArgumentChecks.CheckEnd(range.End, routes.Limits);
        ArgumentChecks.CheckFamily(family);
        await AwaitLevelAsync(FeatureLevel.Ranges, what, deadline, token);
        return range;
    }
}
