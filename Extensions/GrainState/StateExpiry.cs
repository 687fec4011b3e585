using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Removes the states whose deadlines have passed. Any number of silos may do so at once.</summary>
/// <param name="tryMirror">Tells the other provider of a move out; false if another silo must do that.</param>
internal sealed class StateExpiry(StateRows rows, Func<StateAddress, CancellationToken, Task<bool>> tryMirror)
{
    private const int AtOnce = 64;

    private static readonly StateFacts Expiring = StateFacts.None with { MayExpire = true };

    /// <summary>Does not wake an idle group.</summary>
    public ValueTask<bool> MayHaveDueAsync(DateTimeOffset now, CancellationToken token) => rows.Store
        .ScanAsync(DueAt(now), new ScanOptions(Consistency: Consistency.Stale, Limit: 1), token).AnyAsync(token);

    public async Task SweepAsync(DateTimeOffset now, CancellationToken token)
    {
        if (await ForEachAsync(rows.Store.ScanAsync(DueAt(now), default, token),
            queued => VisitAsync(queued, now, token), token) is { } failure)
            throw new InvalidDataException(failure.Message, failure);
    }

    /// <summary>Starts the time of the states that were written without their rule.</summary>
    /// <returns>Why a state was passed over; null if none was.</returns>
    public Task<Exception?> GiveDeadlinesAsync(
        string kind, Func<ReadOnlyMemory<byte>, TimeSpan?> timeToLive, bool keepsRows, CancellationToken token) =>
        ForEachAsync(new StateBrowser(rows.Store).ScanAsync(kind, keysOnly: true, after: null, token), async found =>
        {
            TiesChange ties = await TiesChange.BeginAsync(rows.Store, found.Address, token);
            if (await rows.ReadAsync(found.Address, token) is not { Value: { } value } state) return;
            long stamp = RecordHead.StampOf(state.Head.Value.Span);
            if (ties.Ties.Deadline?.Stamp == stamp || timeToLive(value) is not { } left) return;
            DateTimeOffset at = StateDeadline.After(rows.Runtime.Now, left);
            ties.SetDeadline(new StateDeadline(at, at, stamp, keepsRows));
            // If a write comes between, that one decides.
            await ties.AddTo(new WritePlan().RequireVersion(found.Address.RowKey, state.Version.Number, Reason.Record))
                .CommitAsync(rows.Store, token);
        }, token);

    /// <returns>The first failure of one state, which must not keep the others alive.</returns>
    private static async Task<Exception?> ForEachAsync<T>(
        IAsyncEnumerable<T> items, Func<T, Task> visit, CancellationToken token)
    {
        Exception? first = null;
        await Together.ForEachAsync(items, AtOnce, async item =>
            {
                try
                {
                    await visit(item);
                }
                catch (Exception failure) when (failure is not (KeyValueException or OperationCanceledException))
                {
                    first ??= failure;
                }
            }, token);
        return first;
    }

    private KeyRange DueAt(DateTimeOffset now)
    {
        string queue = StateDeadline.QueueOf(rows.Service);
        return new(ProviderKeys.Encode(queue), ProviderKeys.Encode($"{queue}{now.ToUnixTimeMilliseconds():x12}"));
    }

    /// <remarks>If a write comes between, the next sweep looks again.</remarks>
    private async Task VisitAsync(KeyValueEntry queued, DateTimeOffset now, CancellationToken token)
    {
        StateAddress address = StateAddress.Parse(queued.Value.Span) ?? throw RowFormat.Unreadable(queued.Key);
        TiesChange ties = await TiesChange.BeginAsync(rows.Store, address, token);
        VersionedValue? head = await rows.Store.ReadAsync(address.RowKey, default, token);
        bool hasChunks = head is not null && RecordHead.Decode(address.RowKey, head.Value).Chunks is not null;
        // A writer without the rule for this state has left the deadline behind.
        StateDeadline? deadline =
            head is not null && RecordHead.StampOf(head.Value.Span) == ties.Ties.Deadline?.Stamp
                ? ties.Ties.Deadline
                : null;
        if (deadline?.At <= now)
        {
            // During a move out, the state stays in the queue until the other provider has lost it too.
            bool mirrors = await rows.Store.GetAsync(address.Kind.Move.Mirrors, default, token) is not null;
            await rows.ChangeAsync(address, new RecordVersion(head!.Version, hasChunks), new StateChange(null, Expiring)
            {
                KeepsRow = deadline.KeepsRow || mirrors,
                Also = mirrors
                    ? new WritePlan().Put(queued.Key, queued.Value, Reason.Move)
                    : new WritePlan().RequireAbsent(address.Kind.Move.Mirrors, Reason.Move),
            }, token);
            return;
        }
        if (deadline is null && !await tryMirror(address, token)) return;
        bool isListed = ties.Ties.Deadline is { } old
            && queued.Key.Span.SequenceEqual(StateDeadline.QueueKey(address, old.QueuedAt));
        if (isListed) ties.SetDeadline(deadline is null ? null : deadline with { QueuedAt = deadline.At });
        WritePlan change = ties.AddTo(new WritePlan { UsesReserve = true });
        await (isListed ? change : change.Delete(queued.Key, Reason.Deadline)).CommitAsync(rows.Store, token);
    }
}
