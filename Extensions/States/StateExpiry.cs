using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Removes the states whose deadlines have passed. Any number of silos may do so at once.</summary>
internal sealed class StateExpiry(StateRows rows)
{
    private const int AtOnce = 64;

    private static readonly StateFacts Expiring = StateFacts.None with { MayExpire = true };

    /// <summary>Does not wake an idle group.</summary>
    public ValueTask<bool> MayHaveDueAsync(DateTimeOffset now, CancellationToken token) => rows.Store
        .ScanAsync(DueAt(now), new ScanOptions(Consistency: Consistency.Stale, Limit: 1), token).AnyAsync(token);

    public async Task SweepAsync(DateTimeOffset now, CancellationToken token)
    {
        InvalidDataException? unreadable = null;
        await Parallel.ForEachAsync(rows.Store.ScanAsync(DueAt(now), default, token),
            new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = token }, async (queued, _) =>
            {
                try
                {
                    await VisitAsync(queued, now, token);
                }
                catch (InvalidDataException failure)
                {
                    unreadable ??= failure;
                }
            });
        // Thrown last, so that one bad row does not keep the other states alive.
        if (unreadable is not null) throw unreadable;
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
            await rows.ChangeAsync(address, new RecordVersion(head!.Version, hasChunks),
                new StateChange(null, Expiring) { KeepsRow = deadline.KeepsRow }, token);
            return;
        }
        bool isListed = ties.Ties.Deadline is { } old
            && queued.Key.Span.SequenceEqual(StateDeadline.QueueKey(address, old.QueuedAt));
        if (isListed) ties.SetDeadline(deadline is null ? null : deadline with { QueuedAt = deadline.At });
        StoreTransaction change = ties.AddTo(rows.Store.Transaction().UseReserve());
        await (isListed ? change : change.Delete(queued.Key)).CommitAsync(token);
    }
}
