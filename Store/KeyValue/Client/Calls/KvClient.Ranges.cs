using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <content>Range deletes and counts: group by group, in key order.</content>
public sealed partial class KvClient
{
    /// <summary>Enough to find the leader among three replicas.</summary>
    private const int MostRefusalsToCount = 3;

    private async Task<long> CountCoreAsync(KeyRange range, ReadOptions options, CancellationToken cancellationToken)
    {
        range = await PrepareRangeAsync(range, options.Family, cancellationToken);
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
        range = await PrepareRangeAsync(range, family, cancellationToken);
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
    /// waits in the leader's line. A leader of older formats has no line, and a stream of transactions could keep some
    /// key locked for ever. There it first deletes only the keys before the locked one.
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
            var part = new KeyRange(from, to);
            // The session repeats a part's first answer, so a part is only sent anew if it was certainly refused.
            byte[] delete = Operation.DeleteRange(family, part, Options.MostListedRows);
            // The group's totals describe its whole range.
            bool isWhole = from.AsSpan().SequenceEqual(group.Start) && to.AsSpan().SequenceEqual(group.End);
            byte[]? locked = null;
            if (!isWhole && !part.IsOneKey)
                (locked, deadline) = await CountAheadAsync(group.Group, delete, deadline, token);
            if (locked is null)
            {
                OperationAnswer answer = await SendWrite(group.Group, delete, deadline, canMove: false, token);
                if (answer.Status == AnswerStatus.Counted)
                {
                    position.AdvanceTo(to);
                    return answer.Version.Version;
                }
                if (answer.Status == AnswerStatus.Mismatch) locked = answer.Content ?? [];
                else Require(answer, AnswerStatus.WrongRange);
            }
            if (locked is null)
            {
                if (position.NextGroup(Routes!.Ranges).Group == group.Group) await RefreshRoutesAsync(deadline);
            }
            else if (locked.AsSpan().SequenceCompareTo(from) > 0 && part.Contains(locked)) stop = locked;
            else await WaitInLineAsync(group.Group, LockTicket.Of(SessionId.None, delete), lockWaits++, deadline,
                () => token.IsCancellationRequested);
            if (Now >= EndOf(deadline))
                throw new UnavailableException("No replica could delete the range before the deadline "
                    + $"({(locked is null ? RangeMoved : KeysLocked)}). Try again.");
        }
    }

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
        for (int refusals = 0; refusals < MostRefusalsToCount && Now < countDeadline && !IsDisposed;)
        {
            token.ThrowIfCancellationRequested();
            GroupRequest request = CountAheadRequest.Encode(delete);
            GroupReply reply =
                await Attempt.WithinAsync(Connection.ExecuteAsync(group, request), countDeadline - Now, _time);
            if (reply.Status == GroupReplyStatus.NotLeader) refusals++;
            else if (reply.Answers.Span is [(byte)CountAheadStatus.Counting]) deadline = NextDeadline();
            else if (reply.Answers.Span is [(byte)CountAheadStatus.Locked, _, ..])
                return (reply.Answers[1..].ToArray(), deadline);
            else break;
        }
        return (null, deadline);
    }

    /// <summary>Checks a range, and returns a copy of it.</summary>
    private async Task<KeyRange> PrepareRangeAsync(KeyRange range, ColumnFamily family, CancellationToken token)
    {
        range = new KeyRange(Copy(range.Start), Copy(range.End));
        StoreRoutes routes = Routes ?? await LoadRoutesAsync(NextDeadline(), token);
        ArgumentChecks.CheckBound(range.Start, routes.Limits);
        ArgumentChecks.CheckEnd(range.End, routes.Limits);
        ArgumentChecks.CheckFamily(family);
        return range;
    }
}
