using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Serves a <see cref="CountAheadRequest"/>. Only the leader counts, because only it answers writes.</summary>
internal static class DeleteCounting
{
    /// <summary>Call it within the replica's turn.</summary>
    public static void Serve(Replica replica, RequestInput request)
    {
        GroupState state = replica.State;
        ReadOnlySpan<byte> operation = CountAheadRequest.DeleteOf(request.Request);
        ParsedOperation delete = ParsedOperation.Parse(operation, state.Limits, out AnswerStatus status);
        if (status != AnswerStatus.Ok || delete.Kind != OperationKind.DeleteRange)
            replica.Answer(request, GroupReply.Of(GroupReplyStatus.Malformed));
        else if (!replica.CanPropose) replica.SendElsewhere(request);
        else if (state.Rows is not DiskRows rows || state.IsFrozen
            || !state.Descriptor.ContainsRange(delete.Key, delete.End))
            Answer(replica, request, CountAheadStatus.Ready);
        else if (state.NamesLockedKeys && state.FirstLockedIn(in delete) is { } locked)
            Answer(replica, request, CountAheadStatus.Locked, locked);
        else if (rows.CountAhead(delete.Family, state.RowsToDelete(in delete), delete.MaxRows) is { } count)
            _ = AnswerLaterAsync(replica, request, EndAsync(replica, rows, count, delete.Family, delete.MaxRows));
        else Answer(replica, request, CountAheadStatus.Ready);
    }

    private static async Task<CountAheadStatus> EndAsync(
        Replica replica, DiskRows rows, RangeCount count, ColumnFamily family, int mostListed)
    {
        // If the rows cannot be read, the delete meets that failure again, and stops the replica.
        await ((Task)count.ReadAsync(rows)).ConfigureAwait(
            ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        // A small range is read again for its keys, so its count must not take the place of a useful one.
        replica.Post(new ContinuationInput(_ =>
        {
            if (count.Totals is not { } totals || totals[(int)family].Count <= mostListed) rows.Counts.Remove(count);
        }));
        return CountAheadStatus.Ready;
    }

    private static async Task AnswerLaterAsync(Replica replica, RequestInput request, Task<CountAheadStatus> ended) =>
        Answer(replica, request,
            await Attempt.WithinAsync(ended, CountAheadStatus.Counting, LongPoll.MaxWait, replica.Host.Time));

    private static void Answer(Replica replica, RequestInput request, CountAheadStatus status, byte[]? key = null) =>
        replica.Answer(request,
            new GroupReply(GroupReplyStatus.Answered, (byte[])[(byte)status, .. key ?? []], replica.Host.Name));
}
