using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Removes the states that have expired. Any number of silos may do so at once.</summary>
/// <remarks>
/// A deadline only says when to look at a state. The rule that set it may have been a mistake, so the state goes only if
/// the present rule says so too, and if its <see cref="ExpiryTimer"/> has run out.
/// </remarks>
internal sealed class StateExpiry(StateRows rows, IExpiryRules rules)
{
    private const int LookAhead = 256;

    private static readonly StateFacts Expiring = StateFacts.None with { MayExpire = true };

    /// <summary>Whether a sweep on this silo may have work. It reads the queue without waking an idle group.</summary>
    public async Task<bool> MayHaveDueAsync(DateTimeOffset now, CancellationToken token)
    {
        KeyValueEntry[] first = await rows.Store
            .ScanAsync(DueAt(now), new ScanOptions(Consistency: Consistency.Stale, Limit: LookAhead), token).ToArrayAsync(token);
        foreach (KeyValueEntry queued in first)
        {
            if (StateAddress.Parse(queued.Value.Span) is not { } due || await rules.FindAsync(due.Kind, token) is not null)
                return true;
        }
        return first.Length == LookAhead;
    }

    public Task<Walk> SweepAsync(DateTimeOffset now, CancellationToken token) => Walk.OverAsync(
        rows.Store.ScanAsync(DueAt(now), default, token), queued => TryVisitAsync(queued, now, token), token);

    /// <summary>The states that a sweep at that time would look at.</summary>
    public IAsyncEnumerable<StateAddress> ListDueAsync(DateTimeOffset time, CancellationToken token) => rows.Store
        .ScanAsync(DueAt(time), default, token)
        .Select(queued => StateAddress.Parse(queued.Value.Span) ?? throw RowFormat.Unreadable(queued.Key));

    private KeyRange DueAt(DateTimeOffset now)
    {
        string queue = StateDeadline.QueueOf(rows.Service);
        return new(ProviderKeys.Encode(queue), ProviderKeys.Encode($"{queue}{now.ToUnixTimeMilliseconds():x12}"));
    }

    /// <returns>False if this silo must leave the state alone for now.</returns>
    /// <remarks>If a write comes between, the next sweep looks again.</remarks>
    private async Task<bool> TryVisitAsync(KeyValueEntry queued, DateTimeOffset now, CancellationToken token)
    {
        StateAddress address = StateAddress.Parse(queued.Value.Span) ?? throw RowFormat.Unreadable(queued.Key);
        if (await rules.FindAsync(address.Kind, token) is not { } rule) return false;
        TiesChange ties = await TiesChange.BeginAsync(rows.Store, address, token);
        VersionedValue? head = await rows.Store.ReadAsync(address.RowKey, default, token);
        // A writer without the rule for this state has left the deadline behind.
        StateDeadline? deadline =
            head is not null && RecordHead.StampOf(head.Value.Span) == ties.Ties.Deadline?.Stamp
                ? ties.Ties.Deadline
                : null;
        bool wasDue = deadline?.At <= now;
        if (deadline is not null && wasDue && !rows.Runtime.Faults.Has(FaultPoint.ExpiryByFormerRule))
        {
            ReadOnlyMemory<byte> value = default;
            if (rule.ReadsState)
            {
                if (await rows.ReadAsync(address, token) is not { Value: { } read } state
                    || state.Version.Number != head!.Version) return true;
                value = read;
            }
            deadline = deadline.By(rule.TimeToLive(value), now);
        }
        // A longer rule waits too, because its timer counts from the end of this one.
        if (wasDue && deadline is not null && !rows.Runtime.Faults.Has(FaultPoint.ExpiryTrustsWallClock)
            && await ExpiryTimer.IsRunningAsync(rows.Store, address, deadline, token)) return false;
        bool isPutOff = deadline?.At - ties.Ties.Deadline?.At > ExpiryTimer.Resolution;
        if (deadline?.At <= now && !isPutOff)
        {
            await RemoveAsync(address, head!, deadline, queued, token);
            return true;
        }
        if (deadline is null && !await rules.TryMirrorAsync(address, token)) return false;
        bool isListed = ties.Ties.Deadline is { } old
            && queued.Key.Span.SequenceEqual(StateDeadline.QueueKey(address, old.QueuedAt));
        if (isListed) ties.SetDeadline(deadline is null ? null : deadline with { QueuedAt = deadline.At });
        WritePlan change = ties.AddTo(new WritePlan { UsesReserve = true });
        await (isListed ? change : change.Delete(queued.Key, Reason.Deadline)).CommitAsync(rows.Store, token);
        return true;
    }

    private async Task RemoveAsync(
        StateAddress address, VersionedValue head, StateDeadline deadline, KeyValueEntry queued, CancellationToken token)
    {
        var version = new RecordVersion(head.Version, RecordHead.Decode(address.RowKey, head.Value).Chunks is not null);
        // During a move out, the state stays in the queue until the other provider has lost it too.
        bool mirrors = await rows.Store.GetAsync(address.Kind.Move.Mirrors, default, token) is not null;
        var removal = new StateChange(null, Expiring)
        {
            IsExpiry = true,
            KeepsRow = deadline.KeepsRow || mirrors,
            Also = mirrors
                ? new WritePlan().Put(queued.Key, queued.Value, Reason.Move)
                : new WritePlan().RequireAbsent(address.Kind.Move.Mirrors, Reason.Move),
        };
        Action tellGrain = await rules.PrepareNoticeAsync(address, token);
        // A write that ends without an answer may have been applied too.
        bool mayBeRemoved = true;
        try
        {
            mayBeRemoved = (await rows.ChangeAsync(address, version, removal, token)).Applied;
        }
        finally
        {
            if (mayBeRemoved) tellGrain();
        }
    }
}
